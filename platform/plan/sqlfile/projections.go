package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/record/expr"
)

// requiredColumns returns the columns that the table's source reads for any query.
func (t *table) requiredColumns() (names []string) {
	for _, n := range []*expr.Node{t.time, t.Watermark} {
		if n != nil {
			n.Columns(func(name string) { names = append(names, name) })
		}
	}
	return slices.Concat(names, t.replaces, t.needs)
}

// isolatesColumns reports whether a record can reach only some of the table's queries. The queries of an updating table
// share its stored rows.
func (t *table) isolatesColumns() bool {
	if t.kept != "" {
		return false
	}
	projects := t.connector == nil || t.connector.Source.Capabilities.Projects
	return projects && !t.Changes && len(t.replaces) == 0 && t.version.Has(planversion.IsolatedColumns)
}

// projections returns the columns that the source would decode for each scan alone, unless those are all of its columns.
func (s *source) projections(t *table) (sets [][]string) {
	for _, scanned := range s.scans {
		names := append(t.requiredColumns(), scanned...)
		if !slices.ContainsFunc(names, func(name string) bool { return t.metadata[name].of == "" }) {
			names = append(names, s.columns[0].Name)
		}
		slices.Sort(names)
		if names = slices.Compact(names); len(names) < len(s.columns) {
			sets = append(sets, names)
		}
	}
	slices.SortFunc(sets, slices.Compare)
	return slices.CompactFunc(sets, slices.Equal)
}
