package query

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// lasting returns the statement that defines a persistent table or view, or an empty string if there is none.
func (t *tables) lasting(name string) string {
	return t.pipelines.Table(t.namespace, name)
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
