package query

import (
	"context"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// Describe returns the columns of a query without running it.
func (s *Service) Describe(ctx context.Context, r *weirv1.RunQueryRequest) ([]*weirv1.QueryColumn, error) {
	return s.describe(&request{RunQueryRequest: r}, s.tables(ctx, r.GetNamespace()))
}

func (s *Service) describe(r *request, tables *tables) ([]*weirv1.QueryColumn, error) {
	plan, script, err := s.plan(r, tables)
	if err != nil {
		return nil, err
	}
	if script.Answer != nil || script.Explain {
		return ready(script, plan, nil).GetColumns(), nil
	}
	return columnsOf(script), nil
}

// Tables lists the views and the topics of a namespace.
func (s *Service) Tables(ctx context.Context, namespace string) []string {
	names := s.tables(ctx, namespace).Names()
	slices.Sort(names)
	return slices.Compact(names)
}

// Columns returns the columns of a view or topic, or none if they are unknown.
func (s *Service) Columns(ctx context.Context, namespace, table string) ([]*weirv1.QueryColumn, error) {
	tables := s.tables(ctx, namespace)
	if tables.lasting(table) != "" {
		return s.describe(selectAll(namespace, table), tables)
	}
	fields, _, found, err := tables.View(table)
	if !found && err == nil {
		fields, _, err = tables.Columns(table)
	}
	if err != nil {
		return nil, err
	}
	var out []*weirv1.QueryColumn
	for _, f := range fields {
		out = append(out, &weirv1.QueryColumn{Name: f.Name, Type: f.Type.Plain()})
	}
	return out, nil
}

func selectAll(namespace, table string) *request {
	return &request{RunQueryRequest: &weirv1.RunQueryRequest{Namespace: namespace, Sql: "SELECT * FROM `" + table + "`"}}
}
