package over

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const millisecond = 1000

func spec(t *testing.T, c Config) operatortest.Spec {
	t.Helper()
	config, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"k"},
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64,at:timestamp,v:int64")}},
	}
}

func open(t *testing.T, c Config) *operatortest.Run {
	t.Helper()
	r := operatortest.Open(t, spec(t, c), operatortest.KeepRows)
	t.Cleanup(r.Close)
	return r
}

func row(at, v int64) operatortest.Row { return operatortest.Of(batch.NoTime, int64(1), at, v) }

func TestRangeFrameMatchesAModel(t *testing.T) {
	const reach = 20 * millisecond
	long := sqltype.Of(sqltype.BigInt).Null()
	r := open(t, Config{Time: "at", Preceding: reach, Calls: []aggfunc.Call{
		{Fn: "SUM", Column: "v", Type: long, As: "sum"}, {Fn: "MAX", Column: "v", Type: long, As: "max"},
	}})
	rng := rand.New(rand.NewPCG(1, 2))
	var times, values []int64
	at := int64(millisecond)
	for range 200 {
		for range 1 + rng.IntN(6) {
			at += []int64{0, 1, 2, 5, 20, 21}[rng.IntN(6)] * millisecond
			times, values = append(times, at), append(values, rng.Int64N(100))
			r.Process(0, row(at, values[len(values)-1]))
		}
		at += millisecond
		r.Watermark(0, element.Watermark{Time: at - 1})
	}
	var want []operatortest.Row
	for i, at := range times {
		var sum, most int64
		for j, other := range times {
			if other >= at-reach && other <= at {
				sum, most = sum+values[j], max(most, values[j])
			}
		}
		want = append(want, operatortest.Of(batch.NoTime, int64(1), at, values[i], sum, most))
	}
	operatortest.Equal(t, "results", r.Rows, want)
}

func TestWindowWithoutFunctionsSortsByTime(t *testing.T) {
	r := open(t, Config{Time: "at", Then: []ordering.By{{Column: "v", Descending: true}}, Rows: true, Preceding: -1})
	r.Process(0, row(9*millisecond, 1), row(2*millisecond, 2), row(millisecond, 3), row(2*millisecond, 4))
	r.Watermark(0, element.Watermark{Time: 5*millisecond - 1})
	operatortest.Equal(t, "rows", r.Rows, []operatortest.Row{row(millisecond, 3), row(2*millisecond, 4), row(2*millisecond, 2)})
}

func TestRowsFrameMatchesAModel(t *testing.T) {
	for _, preceding := range []int{0, 1, 7, 40} {
		r := open(t, Config{Time: "at", Rows: true, Preceding: int64(preceding), Calls: []aggfunc.Call{
			{Fn: "SUM", Column: "v", Type: sqltype.Of(sqltype.BigInt).Null(), As: "sum"},
		}})
		rng := rand.New(rand.NewPCG(1, 2))
		var values []int64
		var want []operatortest.Row
		for i := range 600 {
			at, sum := int64(i+1)*millisecond, int64(0)
			values = append(values, rng.Int64N(100))
			for _, v := range values[max(i-preceding, 0):] {
				sum += v
			}
			r.Process(0, row(at, values[i]))
			want = append(want, operatortest.Of(batch.NoTime, int64(1), at, values[i], sum))
			if rng.IntN(5) == 0 || i == 599 {
				r.Watermark(0, element.Watermark{Time: at + millisecond - 1})
			}
		}
		operatortest.Equal(t, "results", r.Rows, want)
	}
}

func TestTheStateOfARangeFrameExpiresWithTheWatermark(t *testing.T) {
	const reach = 20 * millisecond
	r := open(t, Config{Time: "at", Preceding: reach, Calls: []aggfunc.Call{{Fn: "MAX", Column: "v", Type: sqltype.Of(sqltype.BigInt).Null(), As: "max"}}})
	var want []operatortest.Row
	at := int64(-500 * millisecond)
	for i := range int64(100) { // the pauses are around the length of the frame, and at every offset from its timers
		pause := reach + i%3*millisecond
		if i%10 == 9 {
			pause *= 3
		}
		for end := at + pause; at < end; at += millisecond {
			r.Watermark(0, element.Watermark{Time: at + millisecond - 1})
		}
		most := 100 - i
		if pause == reach && i > 0 {
			most++
		}
		r.Process(0, row(at, 100-i))
		want = append(want, operatortest.Of(batch.NoTime, int64(1), at, 100-i, most))
	}
	r.Watermark(0, element.Watermark{Time: at + 3*reach})
	operatortest.Equal(t, "results", r.Rows, want)
	r.RequireNoState()
}

// Column v is the time of the window that the key contains.
func TestTheStateOfAKeyIsDeletedWhenItsWindowEnds(t *testing.T) {
	const last = 9 * millisecond
	r := open(t, Config{Time: "at", Closes: "v", Preceding: -1, Calls: []aggfunc.Call{{Fn: "COUNT", Type: sqltype.Of(sqltype.BigInt), As: "n"}}})
	var want []operatortest.Row
	for i, at := range []int64{0, 5 * millisecond, last} {
		r.Watermark(0, element.Watermark{Time: at - 1})
		r.Process(0, row(at, last))
		r.Watermark(0, element.Watermark{Time: at + millisecond - 1})
		want = append(want, operatortest.Of(batch.NoTime, int64(1), at, int64(last), int64(i+1)))
		operatortest.Equal(t, "results", r.Rows, want)
	}
	r.RequireNoState()
}
