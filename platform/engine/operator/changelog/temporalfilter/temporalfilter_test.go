package temporalfilter

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/state"
)

const hour = 3600 * 1e6

// open starts a filter for ts <op> NOW() over a changelog.
func open(t *testing.T, op string) *operatortest.Run {
	t.Helper()
	return openWith(t, op, "name:utf8,ts:timestamp?")
}

func openWith(t *testing.T, op, columns string) *operatortest.Run {
	t.Helper()
	now, err := expr.Call("CURRENT_TIMESTAMP", "")
	if err != nil {
		t.Fatal(err)
	}
	condition, err := expr.Call(op, "", expr.Column("ts", now.Type.Null()), now)
	if err != nil {
		t.Fatal(err)
	}
	config, err := json.Marshal(Config{Condition: condition})
	if err != nil {
		t.Fatal(err)
	}
	in := schema.MustParse(columns)
	run := operatortest.Open(t, operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Inputs: []native.Input{{Schema: in, Changelog: true}}, Key: []string{"ts"},
		DeadLetters: true, RetractableErrors: true,
	}, operatortest.KeepRows)
	t.Cleanup(run.Close)
	return run
}

func row(name string, ts any) operatortest.Row { return operatortest.Of(batch.NoTime, name, ts) }

func expect(t *testing.T, run *operatortest.Run, now int64, want ...operatortest.Row) {
	t.Helper()
	run.Advance(now)
	if err := run.Operator.Timers(now); err != nil {
		t.Fatal(err)
	}
	operatortest.SameTexts(t, fmt.Sprint("at ", now), operatortest.Materialise(t, run.Rows), operatortest.Materialise(t, want))
}

func TestRowsExpireAtTheMillisecondAndLeaveNoState(t *testing.T) {
	run := open(t, ">")
	soon, distant := row("soon", int64(hour)), row("distant", int64(30_000*hour)) // beyond the horizon of one search
	run.Process(0, soon, soon, soon, soon.As(batch.Delete), distant, row("past", int64(-hour)), row("unknown", nil))
	expect(t, run, hour-millisecond, soon, soon, distant)

	run.Advance(hour) // the timer is due, but has not fired
	run.Process(0, soon.As(batch.UpdateBefore), row("late", int64(hour)))
	expect(t, run, hour, distant)

	run.Process(0, soon.As(batch.Delete))
	for _, now := range []int64{10_000 * hour, 20_000 * hour, 30_000*hour - millisecond} {
		expect(t, run, now, distant)
	}
	expect(t, run, 30_000*hour)
	for slot := range run.State.Keys() {
		if _, stored := run.State.Get(slot, statusState); stored {
			t.Error("a key is stored after its rows have expired")
		}
	}
	if at, ok := run.State.NextTimer(state.ProcessingTime); ok {
		t.Errorf("a timer remains at %d", at)
	}
}

func TestFutureRowsAreAdmittedUnlessRetracted(t *testing.T) {
	run := open(t, "<=")
	kept, canceled := row("kept", int64(hour)), row("canceled", int64(2*hour))
	run.Process(0, kept, canceled, canceled.As(batch.Delete))
	expect(t, run, hour-millisecond)
	expect(t, run, 3*hour, kept)
	run.Process(0, kept.As(batch.Delete))
	expect(t, run, 3*hour)
}

func TestAnExpiredRowIsRetractedWithTheSignOfZeroThatWasEmitted(t *testing.T) {
	run := openWith(t, ">", "v:float64,ts:timestamp?")
	run.Process(0, operatortest.Of(batch.NoTime, math.Copysign(0, -1), int64(hour)))
	run.Advance(hour)
	if err := run.Operator.Timers(hour); err != nil {
		t.Fatal(err)
	}
	if len(run.Rows) != 2 {
		t.Fatalf("got %v, want an insert and a delete", run.Rows)
	}
	operatortest.Equal(t, "the retraction", run.Rows[1:], []operatortest.Row{run.Rows[0].As(batch.Delete)})
}

func TestTheRetractionOfARejectedRowIsRejectedToo(t *testing.T) {
	run := open(t, ">")
	large := row(strings.Repeat("x", state.MaxValueBytes), int64(hour))
	run.Process(0, large, large.As(batch.Delete))
	if len(run.Refused) != 2 {
		t.Errorf("%d changes were rejected, want 2", len(run.Refused))
	}
}
