package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// maxKeys limits the unique keys that are tracked per relation, because a join multiplies them.
const maxKeys = 16

// UniqueKeys returns sets of columns in which no two rows are equal. An empty set means at most one row. The optimizer
// uses them, so a change can cost the next edit of a pipeline its state.
func (r *Relation) UniqueKeys() [][]string { return (&keyFinder{}).keys(r) }

// AllUniqueKeys is like UniqueKeys, but also returns the keys that only views and sinks use.
func (r *Relation) AllUniqueKeys() [][]string { return (&keyFinder{all: true}).keys(r) }

// UniqueOn reports whether no two rows are equal in the given columns.
func (r *Relation) UniqueOn(columns ...string) bool { return (&keyFinder{}).uniqueOn(r, columns) }

// keyFinder derives the unique keys of relations.
type keyFinder struct {
	all   bool // see AllUniqueKeys
	found map[*Relation][][]string
}

func (f *keyFinder) uniqueOn(r *Relation, columns []string) bool {
	return slices.ContainsFunc(f.keys(r), func(key []string) bool {
		return !slices.ContainsFunc(key, func(id string) bool { return !slices.Contains(columns, id) })
	})
}

func (f *keyFinder) keys(r *Relation) [][]string {
	keys, known := f.found[r]
	if !known {
		keys = f.derive(r)
		keys = slices.Clip(keys[:min(len(keys), maxKeys)])
		if f.found == nil {
			f.found = map[*Relation][][]string{}
		}
		f.found[r] = keys
	}
	return keys
}

func (f *keyFinder) derive(r *Relation) [][]string {
	switch op := r.Op.(type) {
	case *Scan:
		if key := keyOfTable(r); op.Table.Changes && len(key) > 0 { // nothing enforces the key of an append-only table
			return [][]string{key}
		}
	case *Values:
		if len(op.Rows) <= 1 {
			return [][]string{{}}
		}
	case *Group:
		return withSpellings(r, f.ofGroup(op))
	case *FromChangelog:
		if op.UpsertKey != nil {
			return [][]string{op.UpsertKey}
		}
	case *Sessions:
		if f.all {
			return sessionKeys(r, op)
		}
	case *Calc:
		return f.ofCalc(r, op)
	case *Join:
		return f.ofJoin(op)
	case *Rank:
		return withSpellings(r, f.ofRank(op))
	case *Over, *Shared:
		return f.keys(op.Inputs()[0])
	case *TemporalFilter, *Predict:
		if f.all {
			return f.keys(op.Inputs()[0])
		}
	case *Versions:
		if f.all && !op.Asks && (op.Times[0] != "" || f.uniqueOn(op.Right, op.Keys[1])) { // a key has one version at a time
			return f.keys(op.Left)
		}
	}
	return nil
}

// ofGroup returns the keys of an aggregation. The binder adds the window time to a GROUP BY of a window's bounds, which determine
// that time unless they are ambiguous.
func (f *keyFinder) ofGroup(op *Group) [][]string {
	w, ambiguous := op.In.Window, func(r *Relation) bool { return r.Window != nil && r.Window.Ambiguous }
	if !f.all || !w.within(op.Keys) || op.Close != w.Time || op.In.Contains(ambiguous) {
		return [][]string{op.Keys}
	}
	return [][]string{op.Keys, slices.DeleteFunc(slices.Clone(op.Keys), func(id string) bool { return id == w.Time })}
}

// sessionKeys returns the keys of a session aggregation. The start alone is not one, because a row that is almost late can
// extend a session to the start of an ended session.
func sessionKeys(r *Relation, op *Sessions) [][]string {
	window := IDs(r.Columns[len(r.Columns)-3:])
	start, end, time := window[0], window[1], window[2]
	with := func(ids ...string) []string { return slices.Concat(op.Keys, ids) }
	if op.Ambiguous {
		return [][]string{with(time)}
	}
	return [][]string{with(start, end), with(end), with(time)}
}

func (f *keyFinder) ofCalc(r *Relation, op *Calc) (keys [][]string) {
	passed := op.passed(r)
	preserved := make([]string, len(op.Values))
	for i, v := range op.Values {
		if replacesInKeys(op.In, v) {
			preserved[i] = v.Args[0].Name
		} else if f.all {
			preserved[i] = native.PreservedColumn(v)
		}
		if from := preserved[i]; from != "" && passed[from] == "" {
			passed[from] = r.Columns[i].ID
		}
	}
	for _, key := range f.keys(op.In) {
		renamed := make([]string, len(key))
		for i, id := range key {
			renamed[i] = passed[id]
		}
		if !slices.Contains(renamed, "") {
			keys = append(keys, renamed)
		}
	}
	// A later projection can keep any copy of a key column.
	for i, from := range preserved {
		first, id := passed[from], r.Columns[i].ID
		for _, key := range keys {
			if at := slices.Index(key, first); at >= 0 && first != id && len(keys) < maxKeys {
				keys = append(keys, slices.Replace(slices.Clone(key), at, at+1, id))
			}
		}
	}
	return keys
}

// ofJoin returns the keys of each input whose rows have at most one partner, or else the keys of both rows of a pair.
func (f *keyFinder) ofJoin(op *Join) (keys [][]string) {
	if op.LeftOnly() {
		return f.keys(op.Left)
	}
	for side, in := range op.Inputs() {
		if other := 1 - side; !op.Preserves(other) && f.uniqueOn(op.Inputs()[other], op.Keys[other]) {
			if keys = append(keys, f.keys(in)...); !f.all {
				return keys
			}
		}
	}
	if !f.all || len(keys) > 0 || op.Kind == Full { // in a full join, both inputs can have an unmatched row whose key is NULL
		return keys
	}
	for _, left := range f.keys(op.Left) {
		for _, right := range f.keys(op.Right) {
			keys = append(keys, slices.Concat(left, right))
		}
	}
	return keys
}

func (f *keyFinder) ofRank(op *Rank) (keys [][]string) {
	if op.Last == max(op.First, 1) && op.Ties == "" {
		if keys = [][]string{op.Keys}; !f.all {
			return keys
		}
	} else if f.all && op.Number != "" && op.Ties == "" {
		keys = [][]string{append(slices.Clone(op.Keys), op.Number)}
	}
	return append(keys, f.keys(op.In)...)
}

// keyText returns a string that is equal for equal arrays, maps or rows, which cannot be keys themselves.
func (b *Binder) keyText(at syntax.Node, nested *expr.Node) *expr.Node {
	if !expr.IsJSONKey(nested.Type) {
		return expr.KeyText(nested)
	}
	return b.call(at, "JSON_STRING", nested)
}
