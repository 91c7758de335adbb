package query

import (
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// ObjectNames implements sqlfile.DefinitionCatalog.
func (t *tables) ObjectNames(kind string) (names []string) {
	for d := range t.pipelines.Catalog().Tables(t.namespace) {
		if d.Kind == kind {
			names = append(names, d.Name)
		}
	}
	return names
}

// ShowDefinitions implements sqlfile.DefinitionCatalog.
func (t *tables) ShowDefinitions(s *syntax.Look) (*sqlfile.Answer, error) {
	show := t.views.service.options.ShowDefinitions
	if show == nil {
		return nil, errors.New("persistent definitions are not available in this mode")
	}
	return show(t.ctx, t.namespace, s)
}

// object implements frontend.Objects.
func (t *tables) object(o syntax.Object) string {
	if t.pipelines == nil {
		return ""
	}
	return t.statementOf(catalog.ObjectOf(o.Kind, o.Name))
}

// parsedObjects returns the objects that a statement in PostgreSQL's dialect can use. These exclude aggregate functions,
// which the parser would have had to recognize.
func (t *tables) parsedObjects(parsed *syntax.Parsed) []syntax.Object {
	return slices.DeleteFunc(parsed.Mentions(), func(o syntax.Object) bool { return strings.HasPrefix(t.object(o), "CREATE AGGREGATE") })
}
