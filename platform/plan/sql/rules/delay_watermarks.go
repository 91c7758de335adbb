package rules

import "github.com/weirstream/weir/platform/plan/sql/query"

// delayWatermarks keeps all time attributes of an interval join's result ahead of its watermark. The join
// holds back the watermark for the two columns that it compares. An input that is itself an interval join
// or a window has further time attributes, which can be older.
func delayWatermarks(_ *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		if j.Within == nil {
			return r
		}
		within := *j.Within
		within.Delay = max(timeSpread(j.Left), timeSpread(j.Right))
		j.Within = &within
		return r.With(&j)
	})
}

// timeSpread returns the largest difference between two time attributes of a row, in microseconds.
func timeSpread(r *query.Relation) int64 {
	attributes := 0
	for i := range r.Columns {
		if r.Columns[i].Time {
			attributes++
		}
	}
	if attributes < 2 {
		return 0
	}
	return maxSpread(r)
}

func maxSpread(r *query.Relation) (spread int64) {
	for _, in := range r.Op.Inputs() {
		spread = max(spread, maxSpread(in))
	}
	switch op := r.Op.(type) {
	case *query.Windows:
		spread += op.Size
	case *query.Join:
		if w := op.Within; w != nil {
			spread = 2*spread + max(w.To, -w.From)
		}
	}
	return min(spread, maxOffset)
}
