package query

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// lasting returns the statement that defines a persistent table or view, or an empty string if there is none.
func (t *tables) lasting(name string) string {
	return t.statementOf(catalog.ObjectOf(catalog.ObjectTable, name))
}

// statementOf returns a definition from the version of the catalog that the query is planned with.
func (t *tables) statementOf(o catalog.Object) string {
	if t.definitions == nil {
		t.definitions = t.pipelines.Catalog()
	}
	t.resolved = append(t.resolved, o)
	if d, ok := t.definitions.DefinitionOf(t.namespace, o); ok {
		return d.Statement
	}
	return ""
}

// checkDefinitions returns catalog.ErrStale if a name that the query has resolved has another definition by now. The query could
// otherwise combine it with the materialized views from after a change set's switch.
func (t *tables) checkDefinitions() error {
	for _, o := range t.resolved {
		was, _ := t.definitions.DefinitionOf(t.namespace, o)
		if is, _ := t.pipelines.Catalog().DefinitionOf(t.namespace, o); is != was {
			return problem.Hint(problem.Refuse(catalog.ErrStale, "%s was changed while the query was planned", o), "run the query again")
		}
	}
	return nil
}

// Views implements sqlfile.Listed.
func (t *tables) Views() []string {
	names := t.viewNames()
	for _, l := range t.pipelines.Tables(t.namespace) {
		if l.View {
			names = append(names, l.Name)
		}
	}
	return names
}

// Kinds implements sqlfile.KindLister. If objects share a name, it reports the one that a query reads.
func (t *tables) Kinds() map[string]string {
	kinds := map[string]string{}
	for _, name := range t.TopicNames() {
		kinds[name] = sqlfile.KindTopic
	}
	for _, name := range t.viewNames() {
		kinds[name] = sqlfile.KindMaterializedView
	}
	for _, l := range t.pipelines.Tables(t.namespace) {
		if kinds[l.Name] = sqlfile.KindTable; l.View {
			kinds[l.Name] = sqlfile.KindView
		}
	}
	return kinds
}

// Check validates a script of definitions against the objects of another catalog, without running it. It returns the columns
// that its views use.
func (s *Service) Check(ctx context.Context, objects Pipelines, namespace string, script *frontend.Script) (*sqlfile.ColumnRecords, error) {
	checker := *s
	checker.options.Pipelines = objects
	tables := checker.tables(ctx, namespace)
	tables.checked = sqlfile.NewColumnRecords()
	_, _, err := checker.plan(&request{RunQueryRequest: &weirv1.RunQueryRequest{Namespace: namespace}, script: script}, tables)
	return tables.checked, err
}
