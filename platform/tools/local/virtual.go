package local

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// MaxMoments is how many moments of delayed messages may follow the last step of a test.
const MaxMoments = 10_000

// advance moves the clock. With functions it stops at every moment at which
// something is due, so that what comes of that has its own time.
func (t *test) advance(to time.Time) error {
	for t.file.Functions != nil {
		if next, ok := t.direct.NextTimer(); !ok || next.After(to) {
			break
		} else if err := t.tick(next); err != nil {
			return err
		}
	}
	return t.tick(to)
}

func (t *test) tick(to time.Time) error {
	if to.After(t.clock) {
		t.clock = to
	}
	return t.direct.Clock()
}

// finish delivers what functions have sent for later, until nothing is left.
func (t *test) finish() error {
	if t.file.Functions == nil {
		return nil
	}
	if !t.end.IsZero() {
		return t.advance(t.end)
	}
	for range MaxMoments {
		next, ok := t.direct.NextTimer()
		if !ok {
			return nil
		}
		if err := t.tick(next); err != nil {
			return err
		}
	}
	return fmt.Errorf("delayed messages are still pending after the last line, although the clock was advanced %d times (to %s); most of them were sent by %s; if a function "+
		"always schedules another message, end the case with a line {\"@end\":\"TIME\"}",
		MaxMoments, t.clock.Format(time.RFC3339), t.direct.Busiest())
}

// remoteInTest runs functions of modules that speak StateFun's protocol, and
// refuses those at servers. One that fails is not tried again in its time, but
// fails the case.
type remoteInTest struct {
	operator.Operator
	modules udf.Deps
	ctx     *operator.Context
}

func (o *remoteInTest) Open(ctx *operator.Context) error {
	var c remote.Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return err
	}
	if o.ctx, o.Operator = ctx, remote.New(o.modules); c.Module.Module == "" {
		o.Operator = &outside{}
	}
	return o.Operator.Open(ctx)
}

func (o *remoteInTest) Process(input int, b *batch.Batch) error {
	if err := o.Operator.Process(input, b); err != nil {
		return err
	}
	if o.ctx.Meter.Quarantined.Load() == 0 {
		return nil
	}
	why := slices.IndexFunc(remote.States(), func(s jobgraph.State) bool { return s.Name == remote.QuarantineState })
	for slot := range o.ctx.State.Keys() {
		stored, _ := o.ctx.State.Get(slot, state.ID(why))
		var q remote.Quarantine
		if json.Unmarshal(stored, &q) != nil {
			continue // not this one
		}
		key, _ := o.ctx.State.Key(slot)
		to, err := functions.AddressOfKey(key)
		if err != nil {
			return err
		}
		return fmt.Errorf("call %s: %s", to, q.Reason)
	}
	return errors.New("function calls are failing")
}

// outside stands in a test for what calls servers. It is refused by name once
// something is to go there, so that the rest of a pipeline can be tested.
type outside struct{ ctx *operator.Context }

func (o *outside) Open(ctx *operator.Context) error { o.ctx = ctx; return nil }

func (o *outside) Process(input int, b *batch.Batch) error {
	defer b.Release()
	row := b.Row(0)
	text := func(column string) string { return b.Columns[b.Schema.Index(column)].StringAt(row) }
	if b.Schema.Equal(functions.Request) {
		return fmt.Errorf("%s/%s sent the request %s %s, but tests cannot call remote servers; supply the response with weirtest.App.Answer in a Go test, or use "+
			"weir run or weir dev",
			text("caller_type"), text("caller_id"), text("method"), text("url"))
	}
	var c remote.Config
	if err := json.Unmarshal(o.ctx.Config, &c); err != nil {
		return err
	}
	return fmt.Errorf("the test sent a message to the remote function %s/%s at %s, but tests cannot call remote servers; use weir run or weir dev instead", text("type"), text("id"), c.Endpoint.URL)
}

func (o *outside) Watermark(_ int, w element.Watermark) error { return o.ctx.Output.Watermark(w) }
func (o *outside) Timers(int64) error                         { return nil }
func (o *outside) EndOfInput(int) error                       { return nil }
func (o *outside) Close() error                               { return nil }
func (o *outside) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, nil
}
