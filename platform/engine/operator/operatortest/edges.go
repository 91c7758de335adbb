package operatortest

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/int128"
)

// EdgeValue returns one of a few values of a scalar type. One in rarity is an extreme value.
func EdgeValue(r *rand.Rand, t schema.Type, rarity int) any {
	extreme := r.IntN(rarity) == 0
	switch {
	case t.Nullable && r.IntN(5) == 0:
		return nil
	case t.Kind == schema.Bool:
		return r.IntN(2) == 0
	case t.Kind.VarLen():
		return []string{"", "a", "a\x00", "b", strings.Repeat("z", 30), strings.Repeat("z", 31)}[r.IntN(6)]
	case t.Kind == schema.Float32 || t.Kind == schema.Float64:
		if extreme {
			return []float64{math.NaN(), math.Inf(1), math.Inf(-1), math.Copysign(0, -1), math.MaxFloat32}[r.IntN(5)]
		}
		return float64(r.IntN(9)-4) / 10
	case t.Kind == schema.Decimal && extreme:
		v := int128.Of([]int64{-9, 9}[r.IntN(2)])
		for range t.Precision - 1 {
			v, _ = v.Mul(int128.Of(10))
		}
		return Decimal{v.Hi, v.Lo}
	case t.Kind == schema.Decimal:
		return DecimalOf(int64(r.IntN(9) - 4))
	case t.Kind.Integer() && extreme:
		return []int64{math.MinInt64, math.MaxInt64}[r.IntN(2)] >> (64 - 8*t.Kind.Width())
	}
	return int64(r.IntN(4))
}

// EdgeEvents returns rows of edge values for the inputs of a spec. In a changelog, a few retractions match no row.
func EdgeEvents(r *rand.Rand, spec Spec, n int) []Event {
	rarity := []int{5, 50, 1000}[r.IntN(3)]
	held := make([][]Row, len(spec.Inputs))
	events := make([]Event, n)
	input := 0
	for i := range events {
		if r.IntN(8) == 0 {
			input = r.IntN(len(held))
		}
		row, in := Row{Time: []int64{int64(r.IntN(n)), int64(i), batch.NoTime}[r.IntN(3)]}, spec.Inputs[input]
		for _, f := range in.Schema.Fields {
			row.Values = append(row.Values, EdgeValue(r, f.Type, rarity))
		}
		switch {
		case in.Changelog && r.IntN(rarity) == 0:
			row.Kind = batch.Delete
		case in.Changelog && len(held[input]) > 0 && r.IntN(5) < 2:
			at := r.IntN(len(held[input]))
			row.Values, row.Kind = held[input][at].Values, []batch.Kind{batch.UpdateBefore, batch.Delete}[r.IntN(2)]
			held[input] = slices.Delete(held[input], at, at+1)
		default:
			if in.Changelog && r.IntN(2) == 0 {
				row.Kind = batch.UpdateAfter
			}
			held[input] = append(held[input], row)
		}
		events[i] = Event{Input: input, Row: row}
	}
	return events
}
