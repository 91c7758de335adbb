package udf

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/wasmhost"
)

// A canary runs new code for a share of the keys, while all other keys keep their previous code. Both versions run in one
// operator and share one state. A key uses the same version in whichever task it is, so its rows, timers and state changes
// stay in order. See ADR 60.

// AllKeys is the share that covers all keys.
const AllKeys = 10_000

// Canary is the canary configuration in a job graph.
type Canary struct {
	Share  int    `json:"share"`  // the number of keys, out of AllKeys, that use the new code
	Others Config `json:"others"` // the code for all other keys
}

// Takes reports whether a key's hash is within the canary's share. It uses the lowest bits of the
// hash and key groups use the highest, so every task has its share. A larger share includes every
// smaller one. Never change this function: keys would switch code.
func (c *Canary) Takes(hash uint64) bool {
	return uint64(uint32(hash))*AllKeys>>32 < uint64(c.Share)
}

// FitsCanary returns an error if two functions cannot share keys and state. State schemas are
// compared with the job graphs instead.
func FitsCanary(now, was *manifest.Function) error {
	switch {
	case !now.Keyed() || !was.Keyed():
		return errors.New("the function has no key, so records cannot be divided between the old and the new code")
	case now.PlainInputs() < len(now.Inputs) || was.PlainInputs() < len(was.Inputs):
		return errors.New("the function has broadcast inputs, and broadcast state is shared by all keys")
	case now.Awaits() || was.Awaits():
		return errors.New("the function has asynchronous handlers")
	case len(now.Timers) != len(was.Timers) || slices.ContainsFunc(now.Timers, func(t manifest.Timer) bool { return !slices.Contains(was.Timers, t) }):
		return errors.New("the function's timer declarations have changed")
	}
	return nil
}

// The two code versions of a canary deployment: the canary, and the version that processes all other keys.
const (
	ofCanary = iota
	ofOthers
)

// codes holds an operator's two code versions. The operator itself then calls no function.
type codes struct {
	o      *Operator
	parts  [2]*Operator
	due    []state.Firing
	meter  operator.CanaryMeter
	losses losses
}

// openCodes opens both code versions.
func (o *Operator) openCodes() error {
	c := &codes{o: o}
	o.codes = c
	own := o.config
	own.Canary = nil
	for i, config := range []Config{own, o.config.Canary.Others} {
		p := New(o.deps)
		c.parts[i], p.of = p, c
		about := *o.ctx
		about.Config, about.Trial = config.text(), o.ctx.Trial && i == ofCanary
		if err := p.Open(&about); err != nil {
			return err
		}
	}
	if c.parts[ofCanary].sig.Key == nil || c.parts[ofOthers].sig.Key == nil || c.parts[ofCanary].copies != nil || c.parts[ofCanary].keeper != nil {
		return fmt.Errorf("cannot start a canary deployment of function %s: the function must be keyed and must not have broadcast inputs", o.config.Function)
	}
	o.passed, o.call.Watermark = element.MinTime, element.MinTime
	o.merger = element.NewMerger(len(o.ctx.Inputs))
	c.meter.Share = o.config.Canary.Share
	if o.follows == nil {
		o.ctx.Meter.Canary.Store(&c.meter)
	}
	return nil
}

// begin is called when the two versions take over from a running operator.
func (c *codes) begin() {
	for _, p := range c.parts {
		p.passed, p.call.Watermark = c.o.passed, c.o.call.Watermark
	}
	c.o.ctx.Meter.Canary.Store(&c.meter)
}

// process divides a batch by its rows' keys. Rows of a key stay in their order.
func (c *codes) process(in int, b *batch.Batch) error {
	k := c.parts[ofOthers].inputs[in].keyer // each version encodes its own rows again
	b, err := k.EncodeFitting(b, c.parts[ofOthers].refuseKey)
	if err != nil {
		return err
	}
	canary, mine := c.o.config.Canary, 0
	for _, h := range k.Hashes {
		if canary.Takes(h) {
			mine++
		}
	}
	switch mine {
	case 0:
		return c.run(ofOthers, in, b)
	case len(k.Hashes):
		return c.run(ofCanary, in, b)
	}
	views := [2]*batch.Batch{b.Retain().View(), b.Retain().View()}
	rows := [2][]int32{views[ofCanary].Select(mine), views[ofOthers].Select(len(k.Hashes) - mine)}
	var at [2]int
	for i, h := range k.Hashes {
		code := ofOthers
		if canary.Takes(h) {
			code = ofCanary
		}
		rows[code][at[code]] = int32(b.Row(i))
		at[code]++
	}
	b.Release()
	if err := c.run(ofCanary, in, views[ofCanary]); err != nil {
		views[ofOthers].Release()
		return err
	}
	return c.run(ofOthers, in, views[ofOthers])
}

func (c *codes) run(code, in int, b *batch.Batch) error {
	c.meter.Codes[code].Records.Add(uint64(b.Len()))
	return c.parts[code].Process(in, b)
}

func (c *codes) watermark(in int, w element.Watermark) error {
	o := c.o
	merged, changed := o.merger.Update(in, w)
	if !changed {
		return nil
	}
	o.call.Watermark = merged.Time
	for _, p := range c.parts {
		p.call.Watermark = merged.Time
	}
	if err := c.fire(state.EventTime, merged.Time, o.ctx.Clock()); err != nil {
		return err
	}
	o.passed = merged.Time
	for _, p := range c.parts {
		p.passed = merged.Time
	}
	return o.ctx.Output.Watermark(merged)
}

func (c *codes) timers(clockMicros int64) error {
	if next, ok := c.o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clockMicros {
		return nil
	}
	return c.fire(state.ProcessingTime, clockMicros, clockMicros)
}

// fire is like Operator.fire, but passes each timer to the version for its key.
func (c *codes) fire(kind state.TimerKind, upTo, clock int64) error {
	s, w := c.o.ctx.State, endless{last: element.MinTime}
	for {
		c.due = s.Due(kind, upTo, MaxFirings, c.due[:0])
		if len(c.due) == 0 {
			return nil
		}
		for _, p := range c.parts {
			p.clock, p.firing.due = clock, p.firing.due[:0]
		}
		known := c.due[:0]
		for _, d := range c.due {
			if p := c.of(d.Slot); p.timed.toOwn(&d.Timer) {
				known, p.firing.due = append(known, d), append(p.firing.due, d)
			}
		}
		if c.due = known; len(known) == 0 {
			continue
		}
		if w.suspects(c.due, upTo) && w.certain(s.Stats()) {
			return c.of(c.due[0].Slot).neverEnds(kind, c.due[0], w.fired, upTo)
		}
		for _, p := range c.parts {
			if len(p.firing.due) == 0 {
				continue
			}
			if err := p.work(&p.firing, len(p.firing.due)); err != nil {
				return err
			}
			p.meter()
		}
	}
}

// of returns the version that handles a key.
func (c *codes) of(s state.Slot) *Operator {
	_, hash := c.o.ctx.State.Key(s)
	return c.ofHash(hash)
}

func (c *codes) ofHash(hash uint64) *Operator {
	if c.o.config.Canary.Takes(hash) {
		return c.parts[ofCanary]
	}
	return c.parts[ofOthers]
}

// barrier freezes the shared state.
func (c *codes) barrier() (operator.Snapshot, error) {
	if err := c.parts[ofCanary].endTrial(); err != nil {
		return operator.Snapshot{}, err
	}
	return operator.Snapshot{Keyed: c.o.ctx.State.Freeze()}, nil
}

// recorder returns the version whose calls are recorded for a key. Without a key, it returns the canary.
func (c *codes) recorder(k []byte) *Operator {
	if len(k) == 0 {
		return c.parts[ofCanary]
	}
	return c.ofHash(key.Hash(k))
}

// stats returns the combined counters of both versions.
func (c *codes) stats() (s wasmhost.Stats) {
	for _, p := range c.parts {
		if p == nil {
			continue
		}
		one := p.guest.stats()
		s.Calls += one.Calls
		s.GuestTime += one.GuestTime
		s.MemoryBytes += one.MemoryBytes
	}
	return s
}

// processor returns the combined CPU time of both versions.
func (c *codes) processor() time.Duration {
	return c.parts[ofCanary].processor.spent + c.parts[ofOthers].processor.spent
}

// tell publishes the usage of one version, and then the total of both.
func (c *codes) tell(p *Operator) {
	c.counts(p).Nanos.Store(uint64(p.guest.stats().GuestTime))
	c.o.meter()
}

func (c *codes) counts(p *Operator) *operator.CodeMeter {
	if p == c.parts[ofCanary] {
		return &c.meter.Codes[ofCanary]
	}
	return &c.meter.Codes[ofOthers]
}

func (c *codes) close() (err error) {
	for _, p := range c.parts {
		if p != nil {
			err = errors.Join(err, p.Close())
		}
	}
	return err
}

// maxLosses is the number of consecutive records on which a canary may fail while the other version succeeds.
const maxLosses = 16

// losses tracks the records that a canary has rejected or crashed on since its last success. Any code would reject an
// invalid record, so the canary is blamed only if several keys fail while the other version handles its records.
type losses struct {
	lost    int
	key     uint64 // of the first failure
	several bool   // more than one key has failed
	others  int    // records that the other version has handled since, minus its failures
	reason  string // of the last failure
}

// judge evaluates the result of a call to either version. Without it, a canary could turn all of its records into dead
// letters until someone notices.
func (c *codes) judge(p *Operator, r *result) error {
	l := &c.losses
	switch {
	case p == c.parts[ofOthers]:
		l.others += r.consumed
		if r.refused != nil {
			l.others--
		}
	case r.consumed > 0:
		*l = losses{}
	}
	if p == c.parts[ofCanary] && r.refused != nil {
		_, hash := c.o.ctx.State.Key(p.table.Slots[p.call.Slot(r.consumed)])
		if l.lost++; l.lost == 1 {
			l.key, l.others = hash, 0
		}
		l.several, l.reason = l.several || hash != l.key, r.refused.reason
	}
	if l.lost < maxLosses || !l.several || l.others < maxLosses {
		return nil
	}
	return c.parts[ofCanary].blame("the canary of function %s fails on every record: the last %d failed, while the previous code processed %d others: %s", c.o.config.Function, l.lost, l.others, l.reason)
}

// blame returns an error that only the user can fix.
func (o *Operator) blame(format string, args ...any) error {
	return &UserError{Text: fmt.Sprintf(format, args...), Canary: o.isCanary()}
}

func (o *Operator) isCanary() bool { return o.of != nil && o.of.parts[ofCanary] == o }

// CanaryFault marks the error as specific to the canary's code.
func (e *UserError) CanaryFault() bool { return e.Canary }
