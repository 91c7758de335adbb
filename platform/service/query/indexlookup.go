package query

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// The most that a lookup reads from an index. A larger result requires a job, which streams it and accounts for its memory.
const (
	maxIndexLookupRows  = 2000
	maxIndexLookupBytes = 1 << 20
)

// errNoLookup means that the planner has to answer the query.
var errNoLookup = errors.New("the query is not a plain lookup")

// sortOrder converts ORDER BY, and reports whether it contains only columns.
func (l *lookup) sortOrder() (order []ordering.By, ok bool) {
	for _, o := range l.order {
		name := l.sortColumn(o.By)
		if name == "" {
			return nil, false
		}
		by := ordering.By{Column: name, Descending: o.Descending, NullsApart: l.postgres}
		if o.NullsLast != nil {
			by.NullsApart = *o.NullsLast != o.Descending
		}
		order = append(order, by)
	}
	return order, true
}

// sortColumn returns the view's column that an item of ORDER BY names, unless the item can also be an alias.
func (l *lookup) sortColumn(e syntax.Expr) string {
	c := l.column(e)
	if c == nil || !sqlfile.SortsByBytes(l.view.NativeTypes[c.Name]) {
		return ""
	}
	for i, result := range l.columns {
		if strings.EqualFold(result.GetName(), c.Name) && l.view.Input.Fields[l.positions[i]].Name != c.Name {
			return ""
		}
	}
	return c.Name
}

// readIndex adds the first rows that satisfy a condition to a response, if an index enforces the whole condition.
func (l *lookup) readIndex(ctx context.Context, where *expr.Node, out *weirv1.RunQueryResponse) error {
	var conditions []*expr.Node
	if l.Where != nil {
		conditions = conjuncts(nil, where)
	}
	order, ok := l.sortOrder()
	sorter, err := ordering.New(order, l.view.Input)
	if l.limit == nil {
		order = nil
	}
	plan := l.planner.choose(l.view.ReadyIndexes, conditions, order)
	if !ok || err != nil || plan == nil || len(plan.residual) > 0 {
		return errNoLookup
	}
	found := sortedRows{lookup: l, sorter: sorter, text: l.buffer[:0], rows: make([]sortedRow, 0, min(l.maxRows, 32))}
	for _, scan := range plan.scans {
		before := len(found.rows)
		scan.Enough = func() (bool, error) { return int64(len(found.rows)-before) >= l.maxRows, nil }
		if err := plan.index.Scan(ctx, scan, l.clock, found.addValue); err != nil {
			return err
		}
	}
	out.Rows, out.Notes = found.first(l.maxRows), append(out.Notes, plan.note(l.name))
	if cap(found.text) <= maxKeptBufferBytes {
		l.buffer = found.text
	}
	return nil
}

// maxKeptBufferBytes limits the memory that a prepared statement retains.
const maxKeptBufferBytes = 8 << 10

// sortedRows collects encoded rows with their sort keys.
type sortedRows struct {
	lookup *lookup
	sorter *ordering.Order
	text   []byte
	rows   []sortedRow
	size   int // of the rows, including duplicates
}

// sortedRow contains offsets in sortedRows.text.
type sortedRow struct{ key, row, end int }

func (s *sortedRows) addValue(by, value []byte) error {
	v := s.lookup.view
	return v.Diff(nil, value, func(_ batch.Kind, rest []byte, count int64) error {
		r := sortedRow{key: len(s.text)}
		err := v.WithColumns(by, rest, func(columns []frame.Column) {
			s.text = s.sorter.Append(s.text, columns, 0)
			r.row = len(s.text)
			s.text = s.lookup.appendRow(s.text, columns)
			r.end = len(s.text)
		})
		for range min(count, s.lookup.maxRows) {
			if s.size += r.end - r.key; len(s.rows) == maxIndexLookupRows || s.size > maxIndexLookupBytes {
				return errNoLookup
			}
			s.rows = append(s.rows, r)
		}
		return err
	})
}

func (s *sortedRows) first(n int64) []string {
	slices.SortStableFunc(s.rows, func(a, b sortedRow) int { return bytes.Compare(s.text[a.key:a.row], s.text[b.key:b.row]) })
	text, out := string(s.text), make([]string, min(n, int64(len(s.rows))))
	for i := range out {
		out[i] = text[s.rows[i].row:s.rows[i].end]
	}
	return out
}
