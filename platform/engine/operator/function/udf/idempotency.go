package udf

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// identify sets the basis of a cause's idempotency keys, unless it has one. It is the same if the causes of a key are
// processed again in the same order, because it depends only on the cause and on its sequence number. The counters
// expire, so the event time, or else the current period of their TTL, separates equal rows that are far apart.
func (a *awaiter) identify(q *keyQueue, c *cause, slot state.Slot) error {
	if c.ID != nil {
		return nil
	}
	ctx := a.ctx
	sequence, at := uint64(0), c.Time
	if a.order == nil { // otherwise the key is a unique sequence number
		var counters causeCounters
		stored, _ := ctx.State.Get(slot, a.stateID(stateCounter))
		copy(counters[:], stored)
		sequence = counters.next(c)
		if err := ctx.State.Put(slot, a.stateID(stateCounter), counters[:]); err != nil {
			return fmt.Errorf("cannot write state %s: %w", counterState, err)
		}
		if at == batch.NoTime {
			at = c.Arrived / counterTTL.Microseconds()
		}
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%q %d %q %q %d %d %d %x", ctx.PipelineUID, ctx.Born, ctx.Operator, q.key, sequence, at, c.Timer, c.Block))
	c.ID, c.epoch = id[:16], a.gate.Epoch()
	return nil
}

// identifyQueued identifies a keyed cause before its handler starts, if its requests may have to wait. One checkpoint
// then covers the whole queue of a key.
func (a *awaiter) identifyQueued(q *keyQueue, c *cause) error {
	if !a.gate.Enabled() {
		return nil
	}
	return a.identify(q, c, a.slot(q))
}

// causeCounters tells apart the equal causes of one key. Rows and timers are counted separately, because their relative
// order depends on when watermarks arrive, which differs after a restart. A shorter stored value is padded with zeros.
//
//	rows u64 | event time: repeats u64, latest i64 | processing time: repeats u64, latest i64
type causeCounters [40]byte

// next returns the sequence number of a cause. A timer that is later than all before it is identified by its time alone,
// so its number does not depend on which earlier timers were deleted before they fired.
func (n *causeCounters) next(c *cause) uint64 {
	if c.Block != nil {
		return increment(n[:8]) - 1
	}
	timers := n[8:24]
	if c.Processing {
		timers = n[24:]
	}
	if c.Time > int64(binary.BigEndian.Uint64(timers[8:])) {
		binary.BigEndian.PutUint64(timers[8:], uint64(c.Time))
		return 0
	}
	return increment(timers)
}

func increment(counter []byte) uint64 {
	n := binary.BigEndian.Uint64(counter) + 1
	binary.BigEndian.PutUint64(counter, n)
	return n
}
