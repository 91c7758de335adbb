package fileaggregate

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// A rejected row becomes a dead letter, and the results are the same as if it had never arrived.
func TestARejectedRowDoesNotAffectOtherRows(t *testing.T) {
	in := native.Input{Schema: schema.MustParse("k:int64,n:int64,f:float64,s:utf8?,d:decimal(38,0)")}
	of := func(k, n int64, f float64, s any, d operatortest.Decimal) row {
		return operatortest.Of(k+n, k, n, f, s, d)
	}
	one := operatortest.DecimalOf(1)
	rows := []row{
		of(1, math.MaxInt64-1, 0.5, "b", one), of(2, 3, 1, nil, one), of(1, 1, 0.25, "a", one),
		of(1, 2, 100, "0", one), // the sum of n
		of(3, 7, 100, strings.Repeat("y", state.MaxValueBytes+1), one), // too long for state; the key's only row
		of(2, 5, 2, "c", largest()),                                    // the sum of d
		of(1, -9, 0.125, "c", one), of(2, 1, 4, "d", one),
		of(1, math.MaxInt64, 100, "0", one), // again
	}
	good := slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		return r.Values[2] == 100.0 || r.Values[4] == largest()
	})
	for _, options := range []string{"", `,"emit":"changelog"`, `,"per":"batch"`, `,"per":"batch","emit":"changelog"`} {
		s := spec(in, options, `{"fn":"max","column":"s","as":"hi"}`, `{"fn":"sum","column":"f","as":"f"}`, `{"fn":"count","as":"rows"}`, `{"fn":"count","column":"s","as":"texts"}`,
			`{"fn":"sum","column":"n","as":"n"}`, `{"fn":"min","column":"f","as":"lo"}`, `{"fn":"avg","column":"n","as":"mean"}`, `{"fn":"sum","column":"d","as":"d"}`)
		s.DeadLetters = true
		alive := batch.Live()
		dirty, clean := operatortest.Open(t, s, operatortest.KeepRows), operatortest.Open(t, s, operatortest.KeepRows)
		dirty.Process(0, rows...)
		clean.Process(0, good...)
		if got := len(dirty.Refused); got != 4 {
			t.Errorf("%s: %d rows were refused: %.300q", options, got, dirty.Refused)
		}
		// Splitting a batch emits more intermediate results, so compare the last result of each key.
		last := func(rows []row) map[any]string {
			out := map[any]string{}
			for _, r := range rows {
				out[r.Values[0]] = r.Text()
			}
			return out
		}
		got, want := last(dirty.Rows), last(clean.Rows)
		for k, text := range want {
			if got[k] != text {
				t.Errorf("%s: key %v has\n%s, want\n%s", options, k, got[k], text)
			}
		}
		if len(got) != len(want) || !strings.Contains(options, "batch") && len(dirty.Rows) != len(clean.Rows) {
			t.Errorf("%s: %d rows of %d keys, want %d of %d", options, len(dirty.Rows), len(got), len(clean.Rows), len(want))
		}
		if a, b := entries(dirty.Barrier()), entries(clean.Barrier()); !slices.Equal(a, b) {
			t.Errorf("%s: the state is %.200q, want %.200q", options, a, b)
		}
		dirty.Close()
		clean.Close()
		if batch.Live() != alive {
			t.Errorf("%s: %d batches are still alive", options, batch.Live()-alive)
		}
	}
}

func entries(list []state.Entry) (out []string) {
	for _, e := range list {
		if !e.Tombstone {
			out = append(out, e.State+string(e.Key)+string(e.Sub)+string(e.Value))
		}
	}
	return out
}

func TestTheRetractionOfAnUnknownRowIsADeadLetter(t *testing.T) {
	in := native.Input{Schema: schema.MustParse("k:int64,v:int64"), Changelog: true}
	s := spec(in, "", `{"fn":"sum","column":"v","as":"s"}`, `{"fn":"min","column":"v","as":"m"}`)
	s.DeadLetters = true
	o := operatortest.Open(t, s, operatortest.KeepRows)
	defer o.Close()
	of := func(k, v int64) row { return operatortest.Of(1, k, v) }
	o.Process(0, of(1, 5), of(2, 5).As(batch.Delete), of(1, 6).As(batch.Delete), of(1, 4), of(1, 5).As(batch.Delete))
	if len(o.Refused) != 2 {
		t.Errorf("refused are %q", o.Refused)
	}
	if got := o.Rows[len(o.Rows)-1].Text(); got != "int64:1, int64:4, int64:4" {
		t.Errorf("at the end there is %s", got)
	}
	// A sum that overflows cannot skip the row, because the row will be retracted later.
	if err := o.Try(0, of(1, math.MaxInt64)); err == nil || len(o.Refused) != 2 {
		t.Errorf("a sum over a changelog goes on without a row: %v, %q", err, o.Refused)
	}
}
