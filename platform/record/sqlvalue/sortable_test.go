package sqlvalue

import (
	"bytes"
	"math"
	"testing"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestSortableFormatIsFrozen(t *testing.T) {
	row := sqltype.Type{Kind: sqltype.Row, Fields: []sqltype.Field{{Type: sqltype.Of(sqltype.Int)}, {Type: sqltype.String()}, {Type: sqltype.Of(sqltype.Double)}, {Type: sqltype.String()}}}
	const want = "\x01" + "\x01\x80\x00\x00\x00\x00\x00\x00\x07" + "\x01a\x00\xff\x00\x00" + "\x01\xc0\x00\x00\x00\x00\x00\x00\x00" + "\x02" + "\x00"
	if got := AppendSortable(nil, &row, &Value{Parts: []Value{{Int: 7}, {Text: "a\x00"}, {Real: 2}, {Null: true}}}, false, false); string(got) != want {
		t.Errorf("got %x, want %x", got, want)
	}
}

func FuzzSortableAgreesWithCompare(f *testing.F) {
	f.Add(int64(-1), int64(1), -2.5, -1.0, "a", "a\x00")
	f.Add(int64(math.MinInt64), int64(math.MaxInt64), math.NaN(), math.Inf(1), "\x01\x01\x00\xff", "")
	f.Add(int64(0), int64(0), 0.0, math.Copysign(0, -1), "\x00\x00", "\x00\x01")
	f.Fuzz(func(t *testing.T, i, j int64, x, y float64, r, s string) {
		for _, c := range []struct {
			t    sqltype.Type
			a, b Value
		}{
			{sqltype.Of(sqltype.BigInt), Value{Int: i}, Value{Int: j}},
			{sqltype.DecimalOf(38, 0), Value{Wide: int128.Of(i)}, Value{Wide: int128.Of(j)}},
			{sqltype.Of(sqltype.Double), Value{Real: x}, Value{Real: y}},
			{sqltype.Bytes(), Value{Text: r}, Value{Text: s}},
			{sqltype.Type{Kind: sqltype.Array, Elem: new(sqltype.Bytes())}, Value{Parts: []Value{{Text: r}, {Null: true}}}, Value{Parts: []Value{{Text: s}}}},
		} {
			ReadSortable(r, &c.t) // arbitrary input must not panic
			for _, sign := range []int{1, -1} {
				if bytes.Compare(AppendSortable(nil, &c.t, &c.a, sign < 0, false), AppendSortable(nil, &c.t, &c.b, sign < 0, false)) != sign*Compare(&c.t, &c.a, &c.b) {
					t.Errorf("%v and %v have the wrong order in direction %d", c.a, c.b, sign)
				}
			}
			if got, rest, ok := ReadSortable(string(AppendSortable(nil, &c.t, &c.a, false, false))+s, &c.t); !ok || rest != s || Compare(&c.t, &got, &c.a) != 0 {
				t.Errorf("got %v, want %v", got, c.a)
			}
		}
	})
}
