package udf

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/wasmhost"
)

// causes are what calls are made for: the rows of a batch, or firings.
type causes interface {
	prepare(from, n int)                // describe n causes in o.call
	times(out []int64, causes []uint32) // event times of causes of the call
	most() int
	refuse(i int, why *refusal) error
}

// refusal is why a cause cannot be handled.
type refusal struct {
	reason  string
	report  string // the long form, for the log
	outside bool   // it happened outside of any handler
}

// result is what a call came to. After a trap nothing of it was applied.
type result struct {
	consumed int
	took     time.Duration
	fresh    bool     // it was the instance's first call
	refused  *refusal // of the cause at consumed
	trapped  *trapped
	tooLarge *refusal // the call was not made

	suspended bool // the only cause awaits a response, and its state changes were discarded
}

// trapped says at which cause a call died, if the guest told.
type trapped struct {
	at   uint32
	late bool // the time limit ended it
	refusal
}

// work handles all causes, in as many calls as it takes. After a trap what stood
// before the culprit is done again on a fresh instance, then the culprit alone.
func (o *Operator) work(c causes, total int) error {
	h := hunt{culprit: -1}
	for from := 0; from < total; {
		n := h.next(from, min(total-from, c.most()))
		if h.culprit == from && !o.guest.fresh {
			if err := o.renew(); err != nil {
				return fmt.Errorf("cannot start a new instance of the function: %w", err)
			}
		}
		c.prepare(from, n)
		r, err := o.invoke(c)
		switch {
		case err != nil:
			return err
		case r.suspended:
			o.share(r.took)
			return o.observeCall(&r)
		case r.tooLarge != nil && n > 1:
			o.cut(n / 2)
			continue
		case r.tooLarge != nil:
			r.refused = r.tooLarge
		case r.trapped != nil:
			if err := o.bury(); err != nil {
				return err
			}
			if r.trapped.late && n > 1 {
				o.cut(int(min(r.trapped.at, uint32(n))) / 2)
			}
			guilty, err := h.died(from, n, r.trapped.at, r.fresh)
			if err != nil {
				return fmt.Errorf("function %s: %w: %s", o.config.Function, err, r.trapped.report)
			}
			if !guilty {
				continue
			}
			r.refused = &r.trapped.refusal
		case h.culprit == from:
			o.cut(min(o.rowsPerCall, total-from) / 2) // innocent by itself: the company was too much
		}
		h.progress(r.consumed, r.refused != nil)
		if err := o.observeCall(&r); err != nil {
			return err
		}
		if o.of != nil {
			if err := o.of.judge(o, &r); err != nil {
				return err
			}
		}
		if err := o.trust(r); err != nil {
			return err
		}
		from += r.consumed
		if r.refused != nil {
			if err := c.refuse(from, r.refused); err != nil {
				return err
			}
			from++
			continue
		}
		o.tune(r.consumed, r.took)
		o.share(r.took)
	}
	return nil
}

// share lets others run once calls have taken TargetCallTime: a batch may take hundreds
// of them, and Go cannot interrupt a guest, so whoever has a short thing to do would
// wait for the whole batch. Nor would others see before its end what the calls have taken.
func (o *Operator) share(took time.Duration) {
	if o.turn += took; o.turn >= TargetCallTime {
		o.turn = 0
		o.meter()
		runtime.Gosched()
	}
}

// bury replaces an instance whose call died.
func (o *Operator) bury() error {
	o.ctx.Meter.GuestTraps.Add(1)
	if err := o.renew(); err != nil {
		return fmt.Errorf("cannot start a new instance of the function: %w", err)
	}
	return nil
}

// invoke makes one call for what o.call describes and applies its effects.
func (o *Operator) invoke(c causes) (result, error) {
	if hook := o.deps.BeforeCall; hook != nil {
		if err := hook(o.guest.instance); err != nil {
			return result{}, err
		}
	}
	if o.guest.instance.Dead() {
		if err := o.renew(); err != nil {
			return result{}, err
		}
	}
	size, err := o.writer.Prepare(o.sig, &o.call)
	if errors.Is(err, frame.ErrCallSize) {
		return result{tooLarge: &refusal{reason: err.Error()}}, nil
	}
	if err != nil {
		return result{}, err
	}
	var turn quota.Turn
	if o.quota != nil {
		if turn, err = o.quota.Begin(o.ctx.Ending, &o.ctx.Meter.GuestHeld); err != nil {
			return result{}, err
		}
	}
	ended := false
	defer func() {
		if !ended { // a panic: others must not wait for this call
			turn.End(0)
		}
	}()
	o.hosted.begin()
	if o.replay != nil {
		o.call.Seed = o.replay.beginCall()
		defer o.replay.endCall()
	}
	r := result{fresh: o.guest.fresh}
	o.guest.fresh = false
	started := time.Now()
	o.record(size, started)
	var out []byte
	if turn.Apart() {
		out, r.took, err = o.callApart(turn, size, started)
		o.processor.spent += r.took
	} else {
		out, r.took, err = o.processor.run(started, func() ([]byte, error) {
			return o.guest.instance.Call(context.Background(), o.guest.handle, size, o.write, o.options(started))
		})
	}
	ended = true
	turn.End(r.took)
	if err := o.guest.instance.BudgetError(); err != nil {
		return result{}, err
	}
	o.recorded(out, err)
	if err == nil {
		err = o.effects.Decode(o.sig, &o.call, out)
	}
	if err != nil {
		r.trapped, err = died(err)
		return r, err
	}
	if o.effects.Status == abi.StatusFailed && o.effects.Consumed == 0 && strings.HasPrefix(string(o.effects.Text), outOfMemory) {
		return result{tooLarge: &refusal{reason: string(o.effects.Text)}}, nil
	}
	if o.replay != nil {
		r.suspended, r.refused = o.replay.finishCall()
		if r.suspended && o.config.Workflow {
			return r, o.emitOutputs(c)
		}
		if r.suspended || r.refused != nil {
			return r, nil
		}
	}
	if err := o.apply(c); err != nil {
		return result{}, err
	}
	r.consumed = o.effects.Consumed
	if o.effects.Status == abi.StatusFailed {
		r.refused = o.failed()
	}
	return r, nil
}

// outOfMemory is how an SDK begins the reason that there was no memory for a call. It may
// be enough for fewer causes.
const outOfMemory = "out of memory"

// callApart is the call of a namespace at its limit. It allocates, which others do not.
func (o *Operator) callApart(turn quota.Turn, size int, started time.Time) (out []byte, took time.Duration, err error) {
	options := o.options(started)
	options.Deadline = started.Add(quota.Stretch * o.timeout)
	took = turn.RunApart(func() {
		out, err = o.guest.instance.Call(context.Background(), o.guest.handle, size, o.write, options)
	})
	return out, took, err
}

// failed is the guest's own word on why a cause failed.
func (o *Operator) failed() *refusal {
	text := string(o.effects.Text)
	if text == "" {
		text = "the function rejected the record without a reason"
	}
	return &refusal{reason: text, outside: unreadable(o.effects.Code, text)}
}

// died turns a failed call into how it died. Effects that break the contract
// count like a trap: the instance cannot be trusted any more. What else goes
// wrong is the host's own error.
func died(err error) (*trapped, error) {
	t := &trapped{at: abi.NoCause, refusal: refusal{reason: err.Error(), report: err.Error()}}
	var broken *frame.EffectsError
	if errors.As(err, &broken) {
		t.outside = true
		return t, nil
	}
	trap, ok := trapOf(err)
	if !ok {
		return nil, err
	}
	t.at, t.report, t.late = trap.Progress, trap.Report(), errors.Is(trap.Kind, wasmhost.ErrDeadline)
	t.outside = trap.Progress == abi.NoCause && !ofSize(trap.Kind)
	if last := lastWords(trap); last != "" {
		t.reason = last + " (" + t.reason + ")"
	}
	return t, nil
}

// lastWords is what the guest's runtime wrote before it trapped: Go's panics
// say there what went wrong, and the trap itself only that something did.
func lastWords(t *wasmhost.Trap) string {
	if !errors.Is(t.Kind, wasmhost.ErrTrap) {
		return ""
	}
	for _, line := range t.Logs {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			return line
		}
	}
	return ""
}

// cut makes calls smaller, because one was too much for the guest. Later ones
// grow again, but not at once: each such death costs an instance.
func (o *Operator) cut(rows int) {
	o.rowsPerCall = max(1, rows)
	o.leastRows = min(o.leastRows, o.rowsPerCall)
	o.wary = waryCalls
}

// tune moves the cut towards TargetCallTime, slowly upwards.
func (o *Operator) tune(rows int, took time.Duration) {
	if rows < o.rowsPerCall/2 {
		return // the batch was small; it says little about the function
	}
	want := MaxRowsPerCall
	if took > 0 {
		want = int(int64(rows) * int64(TargetCallTime) / int64(took))
	}
	if o.wary > 0 {
		o.wary--
		want = min(want, o.rowsPerCall)
	}
	want = min(want, 2*o.rowsPerCall)
	o.rowsPerCall = min(max((3*o.rowsPerCall+want+3)/4, o.leastRows), MaxRowsPerCall)
}

// meter publishes the guest's counters.
func (o *Operator) meter() {
	if o.retained {
		return // the meter belongs to the current version
	}
	if o.of != nil {
		o.of.tell(o)
		return
	}
	s := o.stats()
	o.ctx.Meter.GuestCalls.Store(s.Calls)
	o.ctx.Meter.GuestNanos.Store(uint64(s.GuestTime))
	o.ctx.Meter.GuestProcessorNanos.Store(uint64(o.worked()))
	o.ctx.Meter.GuestBytes.Store(int64(s.MemoryBytes))
}
