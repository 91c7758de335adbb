package sqlfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const definitionHint = "run the statement with weir sql, in a script without queries"

// DefinitionCatalog is a Topics that describes persistent definitions.
type DefinitionCatalog interface {
	// ObjectNames lists the persistent functions, models or catalogs.
	ObjectNames(kind string) []string
	// ShowDefinitions answers a SHOW statement about pipelines or materialized views.
	ShowDefinitions(s *syntax.Look) (*Answer, error)
}

// listObjects lists the script's own objects together with the persistent ones.
func (r *reader) listObjects(kind string, names []string) *Answer {
	if c, ok := r.topics.(DefinitionCatalog); ok {
		for _, name := range c.ObjectNames(kind) {
			if !slices.ContainsFunc(names, func(own string) bool { return syntax.ObjectNamed(kind, own).Name == name }) {
				names = append(names, name)
			}
		}
	}
	if kind == "function" {
		slices.SortFunc(names, func(a, b string) int { return strings.Compare(strings.ToUpper(a), strings.ToUpper(b)) })
	} else {
		slices.Sort(names)
	}
	return &Answer{Columns: []string{kind}, Rows: slices.Collect(slices.Chunk(slices.Compact(names), 1))}
}

// showDefinitions answers the SHOW statements about objects other than tables.
func (r *reader) showDefinitions(s *syntax.Look) (*Answer, *syntax.Error) {
	var names []string
	switch s.What {
	case "CATALOGS":
		for _, c := range r.catalogs {
			names = append(names, c.Name.Text)
		}
		return r.listObjects("catalog", append(names, "default_catalog")), nil
	case "USER FUNCTIONS":
		for _, f := range r.functions {
			names = append(names, f.Name)
		}
		return r.listObjects("function", names), nil
	case "MODELS":
		return r.listObjects("model", slices.Collect(maps.Keys(r.models))), nil
	}
	c, ok := r.topics.(DefinitionCatalog)
	if !ok {
		return nil, refuse(s, "run the statement with weir sql", "SHOW %s is not supported outside an ad hoc query", s.What)
	}
	answer, err := c.ShowDefinitions(s)
	if err != nil {
		return nil, refuse(s, "", "%v", err)
	}
	return answer, nil
}
