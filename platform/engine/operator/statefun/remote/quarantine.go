package remote

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// Quarantine says why an address is set aside. Its form in state is JSON.
type Quarantine struct {
	Reason      string `json:"reason"`
	SinceMicros int64  `json:"since_us"`
	Tries       int    `json:"tries"`
	// Passing: the endpoint did not answer, so whatever answer comes from it for
	// any address is a reason to try again.
	Passing bool `json:"passing,omitempty"`
	// NextMicros is when the timer of the next try by itself is due, and PauseMs the
	// pause after that. 0: a build wrote it that did not note them.
	NextMicros int64 `json:"next_us,omitempty"`
	PauseMs    int64 `json:"pause_ms,omitempty"`
	// Place is where the function failed: elsewhere it is tried at once.
	Place uint64 `json:"place,omitempty"`
}

// Commands to an address, as values of messages of functions.ControlTypename.
const (
	Release = "release" // try again now
	Drop    = "drop"    // give up what waits: to the dead letters, if there are any
)

// maxReasonBytes is where a reason is cut.
const maxReasonBytes = 4096

// quarantine sets an address aside: its mail stays, and no request is made but now
// and then one to see whether it works again.
func (o *Operator) quarantine(a *address, why error) error {
	slot := o.slot(a)
	q := Quarantine{SinceMicros: o.ctx.Clock()}
	if b, ok := o.ctx.State.Get(slot, stateQuarantine); ok {
		_ = json.Unmarshal(b, &q) // a damaged one is written anew
	}
	q.Reason, q.Passing = why.Error(), errors.Is(why, endpoint.ErrExhausted)
	q.Reason = q.Reason[:min(len(q.Reason), maxReasonBytes)]
	q.Tries++
	o.problem(a, &q, o.ctx.Clock())
	o.retry(a, slot, o.ctx.Clock()+a.probe.Microseconds())
	a.probe = min(2*a.probe, LastProbe)
	q.NextMicros, q.PauseMs, q.Place = a.next, a.probe.Milliseconds(), a.place.id
	b, err := json.Marshal(q)
	if err != nil {
		return err
	}
	if err := o.ctx.State.Put(slot, stateQuarantine, b); err != nil {
		return err
	}
	if !a.quarantined {
		o.ctx.Log.Warn("quarantined a function address because calls to that address keep failing", "address", a.Address.String(), "reason", q.Reason)
		o.bytes -= a.size
		o.quarantinedBytes += a.size
		a.quarantined = true
	}
	o.quarantined[a] = q.Passing
	o.meter()
	return nil
}

// retry moves the timer of an address's next try by itself; 0: it has none.
func (o *Operator) retry(a *address, slot state.Slot, at int64) {
	if a.next != 0 {
		o.ctx.State.DeleteTimer(slot, probeAt(a.next))
	}
	if a.next = at; at != 0 {
		o.ctx.State.SetTimer(slot, probeAt(at))
	}
}

func probeAt(micros int64) state.Timer {
	return state.Timer{Kind: state.ProcessingTime, Name: timerProbe, Time: micros}
}

// remain takes an address back into quarantine after a restart, with one timer. It may
// have none, if a request was under way at the checkpoint, and several by earlier builds.
func (o *Operator) remain(a *address, slot state.Slot, record []byte) error {
	var q Quarantine
	if json.Unmarshal(record, &q) == nil { // a damaged one is written anew
		o.problem(a, &q, q.SinceMicros)
	}
	var found []state.Timer
	for e := range o.ctx.State.View(slot, state.Mark{}) {
		if e.State != state.TimerState {
			break // timers stand first
		}
		t, err := state.ParseTimerSub(e.Sub)
		if err != nil {
			return err
		}
		if t.Kind == state.ProcessingTime && t.Name == timerProbe {
			found = append(found, t)
		}
	}
	for _, t := range found {
		o.ctx.State.DeleteTimer(slot, t)
	}
	now := o.ctx.Clock()
	next := q.NextMicros
	if next == 0 && len(found) > 0 {
		next = found[0].Time
	}
	if q.Place != 0 && q.Place != a.place.id {
		next = now
	}
	if q.PauseMs > 0 {
		a.probe = min(time.Duration(q.PauseMs)*time.Millisecond, LastProbe)
	}
	a.quarantined, o.quarantined[a] = true, q.Passing
	o.retry(a, slot, max(next, now))
	return nil
}

// release lets an address be tried. It stands as set aside until a reply is applied.
func (o *Operator) release(a *address) {
	if !a.quarantined {
		return
	}
	a.quarantined = false
	delete(o.quarantined, a)
	o.quarantinedBytes -= a.size
	o.bytes += a.size
	o.retry(a, o.slot(a), 0)
	o.enqueue(a)
	o.meter()
}

// recovered notes that an address works, and lets those be tried that waited for
// the endpoint to answer at all.
func (o *Operator) recovered(a *address) error {
	slot := o.slot(a)
	if _, ok := o.ctx.State.Get(slot, stateQuarantine); ok {
		o.ctx.State.Clear(slot, stateQuarantine)
		o.ctx.Log.Info("released a function address from quarantine", "address", a.Address.String())
	}
	a.probe = FirstProbe
	if len(o.quarantined) > 0 {
		for other, passing := range o.quarantined {
			if passing && other.place == a.place {
				other.probe = FirstProbe
				o.release(other)
			}
		}
	}
	return nil
}

// control carries out a command to an address.
func (o *Operator) control(key []byte, command string) error {
	a := o.addresses[string(key)]
	if a == nil {
		return nil // nothing waits for it
	}
	switch command {
	case Release:
		o.release(a)
	case Drop:
		if a.busy {
			return nil // what is under way is decided by its answer
		}
		return o.drop(a)
	default:
		o.ctx.Log.Warn("unknown function command", "address", a.Address.String(), "command", command)
	}
	return nil
}

// drop gives up what waits for an address.
func (o *Operator) drop(a *address) error {
	slot := o.slot(a)
	reason := "dropped from quarantine"
	if b, ok := o.ctx.State.Get(slot, stateQuarantine); ok {
		var q Quarantine
		if json.Unmarshal(b, &q) == nil {
			reason += ": " + q.Reason
		}
	}
	var rows *batch.Builder
	if o.dead != nil {
		rows = o.letters
	}
	wasQuarantined := a.quarantined
	all := result{to: a}
	var m mail
	for sub, value := range o.ctx.State.Scan(slot, stateMail, nil) {
		all.add(sub, value)
		if rows == nil {
			continue
		}
		if err := m.read(value); err != nil {
			return err
		}
		rows.Column(functions.MessageType).AppendString(a.Type)
		rows.Column(functions.MessageID).AppendString(a.ID)
		for i, v := range [...][]byte{m.callerType, m.callerID, m.typename, m.value} {
			if c := rows.Column(functions.MessageCallerType + i); v == nil && i != 2 {
				c.AppendNull()
			} else {
				c.AppendBytes(v)
			}
		}
		rows.EndRow(o.ctx.Clock())
	}
	o.retry(a, slot, 0)
	o.take(all, slot)
	o.ctx.State.Clear(slot, stateQuarantine)
	if wasQuarantined {
		a.quarantined = false
		delete(o.quarantined, a)
	}
	o.meter()
	if rows == nil || rows.Len() == 0 {
		return nil
	}
	b := rows.Finish("", 0)
	defer b.Release()
	o.ctx.Meter.DeadLetters.Add(uint64(b.Len()))
	for i := range b.Len() {
		o.ctx.Witness.Refused(b, i, reason)
		if err := o.dead.Row(fmt.Sprintf("%s: %s", a.Address, reason), b, i); err != nil {
			return err
		}
	}
	return nil
}

// Timers tries addresses again, and drops values that have ended.
func (o *Operator) Timers(clock int64) error {
	o.meter()
	for {
		if next, ok := o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clock {
			return nil
		}
		if o.due = o.ctx.State.Due(state.ProcessingTime, clock, addressesPerStep, o.due); len(o.due) == 0 {
			return nil
		}
		for _, f := range o.due {
			if f.Timer.Name == timerExpiry {
				if err := o.expire(f.Slot, clock); err != nil {
					return err
				}
				continue
			}
			key, _ := o.ctx.State.Key(f.Slot)
			if a := o.addresses[string(key)]; a != nil && a.next == f.Timer.Time {
				a.next = 0 // it has fired
				o.release(a)
			}
		}
		if err := o.start(); err != nil {
			return err
		}
	}
}

// problem tells the newest reason for which an address was set aside.
func (o *Operator) problem(a *address, q *Quarantine, at int64) {
	if p := o.ctx.Meter.Problem.Load(); p == nil || p.Micros <= at {
		o.ctx.Meter.Problem.Store(&operator.Problem{Text: a.Address.String() + ": " + q.Reason, Micros: at})
	}
}

// meter tells how much waits.
func (o *Operator) meter() {
	o.ctx.Meter.MessagesWaiting.Store(o.waiting)
	o.ctx.Meter.RequestsInFlight.Store(int64(o.Status().Pending))
	o.ctx.Meter.Quarantined.Store(int64(len(o.quarantined)))
}
