package query

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Namespaces implements sqlfile.NamespacedCatalog.
func (t *tables) Namespaces() syntax.Namespaces {
	if t.pipelines == nil {
		return syntax.Namespaces{Current: t.namespace}
	}
	return sqlfile.NamespacesOf(t.pipelines.Catalog(), t.namespace)
}
