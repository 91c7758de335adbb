package udf

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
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
	case hasBroadcastInputs(now) || hasBroadcastInputs(was):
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

// canary is the mode that divides the keys between two runners.
type canary struct {
	driver
	share  *Canary
	meter  operator.CanaryMeter
	losses losses
}

func (c *canary) open(s setup) error {
	c.share, s.config.Canary = s.config.Canary, nil
	c.meter.Share, c.canaryMeter = c.share.Share, &c.meter
	for code, config := range []Config{ofCanary: s.config, ofOthers: c.share.Others} {
		ctx := *s.ctx
		ctx.Config, ctx.Trial = config.text(), ctx.Trial && code == ofCanary
		if err := c.openVersion(code, s.deps, &ctx, config); err != nil {
			return err
		}
	}
	c.runnerOf = func(slot state.Slot) *runner {
		_, hash := c.ctx.State.Key(slot)
		return c.runnerOfHash(hash)
	}
	if !s.hotSwap {
		c.ctx.Meter.Canary.Store(&c.meter)
	}
	return nil
}

func (c *canary) openVersion(code int, deps Deps, ctx *operator.Context, config Config) error {
	s, err := newSetup(deps, ctx, config)
	if err != nil {
		return err
	}
	if f := s.function; !f.Keyed() || hasBroadcastInputs(f) || f.Awaits() {
		return fmt.Errorf("cannot start a canary deployment of function %s: the function must be keyed, and must not have broadcast inputs or await", f.Name)
	}
	r, err := newRunner(s)
	if err != nil {
		return err
	}
	r.canary = code == ofCanary
	r.hooks.observe = func(res result) error { return c.judge(code, res) }
	if discard := r.hooks.discard; config.DeadLetters {
		r.hooks.discard = func(b *batch.Batch, row int, reason string) error {
			c.meter.Codes[code].DeadLetters.Add(1)
			return discard(b, row, reason)
		}
	}
	return c.start(r)
}

func (c *canary) runnerOfHash(hash uint64) *runner {
	if c.share.Takes(hash) {
		return c.runners[ofCanary]
	}
	return c.runners[ofOthers]
}

// Process divides a batch by its rows' keys. Rows of a key stay in their order.
func (c *canary) Process(in int, b *batch.Batch) error {
	b, err := c.runners[ofOthers].encodeKeys(in, b) // each version encodes its own rows again
	if err != nil {
		return err
	}
	k, mine := c.runners[ofOthers].inputs[in].keyer, 0
	for _, h := range k.Hashes {
		if c.share.Takes(h) {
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
		if c.share.Takes(h) {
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

func (c *canary) run(code, in int, b *batch.Batch) error {
	c.meter.Codes[code].Records.Add(uint64(b.Len()))
	return c.runners[code].process(in, b)
}

// Record records the calls of the version that handles the key. Without a key, it records the canary.
func (c *canary) Record(q operator.Recording) operator.Recorded {
	if len(q.Key) == 0 {
		return c.runners[ofCanary].takeRecorded(q)
	}
	return c.runnerOfHash(key.Hash(q.Key)).takeRecorded(q)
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
func (c *canary) judge(code int, res result) error {
	l, r := &c.losses, c.runners[ofCanary]
	switch {
	case code == ofOthers:
		l.others += res.consumed
		if res.refused != nil {
			l.others--
		}
	case res.consumed > 0:
		*l = losses{}
	}
	if code == ofCanary && res.refused != nil {
		_, hash := c.ctx.State.Key(r.table.Slots[r.call.Slot(res.consumed)])
		if l.lost++; l.lost == 1 {
			l.key, l.others = hash, 0
		}
		l.several, l.reason = l.several || hash != l.key, res.refused.reason
	}
	if l.lost < maxLosses || !l.several || l.others < maxLosses {
		return nil
	}
	return r.blame("the canary of function %s fails on every record: the last %d failed, while the previous code processed %d others: %s", r.config.Function, l.lost, l.others, l.reason)
}

// CanaryFault marks the error as specific to the canary's code.
func (e *UserError) CanaryFault() bool { return e.Canary }
