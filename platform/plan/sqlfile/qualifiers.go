package sqlfile

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	metacatalog "github.com/weirstream/weir/raftmeta/catalog"
)

// NamespacedCatalog is a Topics that belongs to one of several namespaces.
type NamespacedCatalog interface{ Namespaces() syntax.Namespaces }

// NamespacesOf returns the namespaces of a catalog as seen from one of them.
func NamespacesOf(s *metacatalog.State, current string) syntax.Namespaces {
	return syntax.Namespaces{Current: current, Exists: func(name string) bool {
		_, exists := s.Namespace(name)
		return exists
	}, IsTopic: func(name string) bool {
		_, exists := s.Topic(current, name)
		return exists
	}}
}

// checkQualifiers checks the table names of an ad hoc query or a local run. Those of a pipeline are checked when it is
// submitted, so that a stored script always compiles.
func (r *reader) checkQualifiers() {
	var namespaces syntax.Namespaces
	if c, ok := r.topics.(NamespacedCatalog); ok {
		namespaces = c.Namespaces()
	} else if !r.options.asks {
		return
	}
	if err := r.source.CheckQualifiers(namespaces); err != nil {
		r.problem(err)
	}
}
