package externalsort

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

func spec(config string, changes, letters bool) operatortest.Spec {
	return operatortest.Spec{
		Plan: Plan, Config: config, Key: []string{"all"}, DeadLetters: letters,
		New:    func() operator.Operator { o := New(); o.most = 300; return o },
		Inputs: []native.Input{{Name: "in", Schema: schema.MustParse("all:bool,n:int64?,name:utf8"), Changelog: changes}},
	}
}

// The output equals that of a stable sort, however the rows are divided into runs, and even if the operator is stopped
// between two barriers.
func TestRowsAreEmittedInOrderAtTheEndOfInput(t *testing.T) {
	for _, c := range []struct {
		config          string
		changes         bool
		first, last     int
		descending, any bool
	}{
		{`{"order":[{"column":"n"}]}`, false, 1, 1 << 30, false, false},
		{`{"order":[{"column":"n","descending":true}],"last_wins":true,"first":5,"last":40}`, false, 5, 40, true, false},
		{`{"order":[{"column":"n"},{"column":"name"}]}`, true, 1, 1 << 30, false, true},
	} {
		seed := testseed.Next(t)
		t.Log(c.config)
		r := rand.New(rand.NewPCG(seed, 1))
		var rows, hold []operatortest.Row
		for i := range 600 {
			if at := r.IntN(len(hold) + 1); c.changes && at < len(hold) && r.IntN(3) == 0 {
				rows = append(rows, hold[at].As(batch.Delete))
				hold = slices.Delete(hold, at, at+1)
				continue
			}
			row := operatortest.Of(batch.NoTime, true, int64(r.IntN(50)), fmt.Sprint("row ", i))
			if c.any {
				row.Values[2] = fmt.Sprint("row ", r.IntN(3))
			}
			if r.IntN(20) == 0 {
				row.Values[1] = nil
			}
			rows, hold = append(rows, row), append(hold, row)
		}
		slices.SortStableFunc(hold, func(a, b operatortest.Row) int {
			number := func(r operatortest.Row) int64 {
				if r.Values[1] == nil {
					return -1
				}
				return r.Values[1].(int64)
			}
			if c.any && number(a) == number(b) {
				return slices.Compare([]byte(a.Values[2].(string)), []byte(b.Values[2].(string)))
			}
			return int(number(a) - number(b))
		})
		if c.descending { // with last_wins, this is the exact reverse order
			slices.Reverse(hold)
		}
		want := hold[c.first-1 : min(c.last, len(hold))]
		var segments [][]state.Entry
		o := operatortest.Open(t, spec(c.config, c.changes, false), operatortest.KeepRows)
		for replay := rows; len(rows) > 0; {
			n := min(1+r.IntN(40), len(rows))
			o.Process(0, rows[:n]...)
			rows = rows[n:]
			switch r.IntN(8) {
			case 0:
				segments, replay = append(segments, o.Barrier()), rows
			case 1:
				o.Close()
				o, rows = operatortest.Open(t, spec(c.config, c.changes, false), operatortest.KeepRows, segments...), replay
			}
		}
		if len(o.Rows) > 0 {
			t.Errorf("%s: %d rows come before the end", c.config, len(o.Rows))
		}
		if err := o.Operator.EndOfInput(0); err != nil {
			t.Fatal(err)
		}
		operatortest.Equal(t, c.config, o.Rows, want)
		for range o.State.Keys() {
			t.Errorf("%s: something is kept after the end", c.config)
		}
		o.Close()
	}
}

func TestAnOversizedRowIsRejectedAlone(t *testing.T) {
	o := operatortest.Open(t, spec(`{"order":[{"column":"n"}]}`, false, true), operatortest.KeepRows)
	defer o.Close()
	long := string(make([]byte, maxRow))
	o.Process(0, operatortest.Of(0, true, int64(2), "b"), operatortest.Of(0, true, int64(3), long), operatortest.Of(0, true, int64(1), "a"))
	if err := o.Operator.EndOfInput(0); err != nil || len(o.Rows) != 2 || len(o.Refused) != 1 {
		t.Errorf("%v, %d rows, refused %d", err, len(o.Rows), len(o.Refused))
	}
}

func TestACorruptBlockIsRejected(t *testing.T) {
	whole := appendRow(nil, []byte("place"), []byte("row"), true)
	for n := range whole {
		if _, _, _, _, ok := readRow(whole[:n]); ok {
			t.Errorf("%d bytes of %d are a row", n, len(whole))
		}
	}
	if place, row, back, rest, ok := readRow(whole); !ok || string(place) != "place" || string(row) != "row" || !back || len(rest) > 0 {
		t.Errorf("%s %s %t %v %t", place, row, back, rest, ok)
	}
}
