package query

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Definitions runs and describes persistent definitions.
type Definitions interface {
	// Define authorizes, runs and audits a script of definitions.
	Define(ctx context.Context, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error)
	Show(ctx context.Context, namespace string, s *syntax.Look) (*sqlfile.Answer, error)
}

// define runs a script of definitions, and returns a row for each object.
func (s *Service) define(ctx context.Context, r *weirv1.RunQueryRequest, send func(*weirv1.RunQueryResponse) error) error {
	result, err := s.options.Definitions.Define(ctx, &weirv1.DefineTablesRequest{Namespace: r.GetNamespace(), Sql: r.GetSql()})
	if err != nil {
		return err
	}
	out := &weirv1.RunQueryResponse{Columns: []*weirv1.QueryColumn{{Name: "result", Type: "STRING"}}, Notes: result.GetNotes()}
	for _, line := range result.GetDone() {
		row, err := json.Marshal([]string{line})
		if err != nil {
			return err
		}
		out.Rows = append(out.Rows, string(row))
	}
	return send(out)
}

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
	d := t.views.service.options.Definitions
	if d == nil {
		return nil, errors.New("persistent definitions are not available in this mode")
	}
	return d.Show(t.ctx, t.namespace, s)
}

// object implements frontend.Objects.
func (t *tables) object(o syntax.Object) string {
	if t.pipelines == nil {
		return ""
	}
	return frontend.ObjectsOf(t.pipelines.Catalog(), t.namespace)(o)
}

// parsedObjects returns the objects that a statement in PostgreSQL's dialect can use. These exclude aggregate functions,
// which the parser would have had to recognize.
func (t *tables) parsedObjects() []syntax.Object {
	return slices.DeleteFunc(t.parsed.Mentions(), func(o syntax.Object) bool { return strings.HasPrefix(t.object(o), "CREATE AGGREGATE") })
}
