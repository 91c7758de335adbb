package sqlfile

import (
	"cmp"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// stateTTL returns the TTL in milliseconds of the state that stores an input, and records whether any state expires.
func (l *lowering) stateTTL(hint int64, in *query.Relation) int64 {
	ttl := effectiveTTL(hint, l.ttl, in)
	if ttl > 0 {
		l.file.State.Expires = true
	}
	return ttl
}

// effectiveTTL combines a STATE_TTL hint with the script's TTL. The script's TTL does not apply after a temporal filter
// or an updating table, which would retract rows that the state no longer contains.
func effectiveTTL(hint, script int64, in *query.Relation) int64 {
	if hint == query.NoTTL || hint == 0 && script > 0 && (temporallyFiltered(in) || boundedByTables(in)) {
		return 0
	}
	return cmp.Or(hint, script)
}

// rowBound is what limits the number of rows in a relation. An operation has the greatest bound of its inputs.
type rowBound uint8

const (
	boundedInput rowBound = iota + 1
	currentRows           // of updating tables and temporal filters
	noBound
)

// boundedByTables reports whether the current rows of updating tables and temporal filters determine the rows of a relation.
func boundedByTables(r *query.Relation) bool { return rowBounds{}.of(r) == currentRows }

// rowBounds caches the bounds of the relations in a plan.
type rowBounds map[*query.Relation]rowBound

func (b rowBounds) of(r *query.Relation) rowBound {
	if b[r] == 0 {
		b[r] = b.derive(r)
	}
	return b[r]
}

func (b rowBounds) derive(r *query.Relation) rowBound {
	inputs := r.Op.Inputs()
	keepsRows := !r.Changes // rows can outlive the input rows that produced them
	switch op := r.Op.(type) {
	case *query.Scan, *query.FromChangelog:
		if r.Changes {
			return currentRows
		}
	case *query.TemporalFilter:
		if expr.CeasesToHold(op.Condition) {
			return currentRows
		}
	case *query.Group:
		keepsRows = keepsRows || op.Close != "" || op.TTL > 0
	case *query.Sessions:
		keepsRows = true
	case *query.Join:
		keepsRows = keepsRows || max(op.TTL[0], op.TTL[1]) > 0
	case *query.Versions:
		inputs = inputs[:1]
	}
	if keepsRows && !r.Bounded {
		return noBound
	}
	bound := boundedInput
	for _, in := range inputs {
		bound = max(bound, b.of(in))
	}
	return bound
}

// temporallyFiltered reports whether a relation reads a temporal filter that eventually retracts each row, and no
// stream bypasses such filters.
func temporallyFiltered(r *query.Relation) bool {
	if filter, ok := r.Op.(*query.TemporalFilter); ok && expr.CeasesToHold(filter.Condition) {
		return true
	}
	if _, ok := r.Op.(*query.ToChangelog); ok {
		return false
	}
	filtered := false
	for _, in := range r.Op.Inputs() {
		if temporallyFiltered(in) {
			filtered = true
		} else if !in.Bounded && !isUpdatingTable(in) {
			return false
		}
	}
	return filtered
}

// isUpdatingTable reports whether a relation contains rows of an upsert or CDC table. These are stored without a TTL anyway.
func isUpdatingTable(r *query.Relation) bool {
	switch r.Op.(type) {
	case *query.Scan:
		return r.Changes
	case *query.Calc, *query.Shared:
		return isUpdatingTable(r.Op.Inputs()[0])
	}
	return false
}

// joinTTLHint returns the hint for one input of a join. The script's TTL does not apply to a bounded input that is joined
// with a stream, because nothing would ever replace its rows. Nor does it apply to an updating table that is joined with a
// temporal filter, whose retractions must find the same matches as its inserts.
func joinTTLHint(j *query.Join, side int) int64 {
	in, other := j.Inputs()[side], j.Inputs()[1-side]
	if j.TTL[side] == 0 && (in.Bounded && (!other.Bounded || boundedByTables(other)) || isUpdatingTable(in) && temporallyFiltered(other)) {
		return query.NoTTL
	}
	return j.TTL[side]
}
