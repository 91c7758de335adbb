package postgres

import (
	"slices"

	"github.com/weirstream/weir/platform/record/valuerange"
)

// integerOIDs are the types bigint, smallint and integer.
var integerOIDs = []uint32{20, 21, 23}

// Restrict implements valuerange.Restricter.
func (s *Scan) Restrict(ranges []valuerange.Range) { s.cfg.Ranges = ranges }

// rangeConditions returns the conditions that the server can evaluate for the query.
func (r *scanReader) rangeConditions() []string {
	return valuerange.Conditions(r.cfg.Ranges, r.cfg.Schema, func(name string) string {
		if slices.ContainsFunc(r.table.columns, func(c column) bool { return c.name == name && slices.Contains(integerOIDs, c.kind.oid) }) {
			return quote(name)
		}
		return ""
	})
}
