package sessionagg

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// maxLoadedSessions is the number of open sessions up to which all sessions of a key are loaded for a batch.
const maxLoadedSessions = 15

// noSession is the start that follows the last session of a key.
const noSession = math.MaxInt64

// startKey returns the key of a session, which is valid until the next call.
func (o *Operator) startKey(start int64) []byte {
	return binary.BigEndian.AppendUint64(o.key[:0], uint64(start)^1<<63)
}

func startOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ 1<<63) }

// loadWhile appends the sessions from the given start on to o.all, as long as wanted accepts them. It returns the start
// of the next session.
func (o *Operator) loadWhile(slot state.Slot, from int64, wanted func(start, end int64) bool) int64 {
	var after []byte
	if from > math.MinInt64 {
		after = o.startKey(from - 1)
	}
	o.cursor.Begin(o.ctx.State, slot, open, after)
	for k, v, ok := o.cursor.Next(); ok; k, v, ok = o.cursor.Next() {
		start, end := startOf(k), int64(binary.LittleEndian.Uint64(v))
		if !wanted(start, end) {
			return start
		}
		s := o.another()
		s.start, s.stored, s.kept, s.end, s.number = start, start, true, end, binary.LittleEndian.Uint64(v[8:])
		s.storedEnd, s.emitted, s.number = end, s.number&emittedBit != 0, s.number&^emittedBit
		s.acc = append(s.acc, o.set.Extend(v[headBytes:])...)
	}
	return noSession
}

// loadNear loads at least the sessions that the listed rows can join. While the watermark lags, and always in batch
// mode, a key can have as many open sessions as rows.
func (o *Operator) loadNear(slot state.Slot, b *batch.Batch, rows []int32) {
	o.all = o.all[:0]
	next := o.loadWhile(slot, math.MinInt64, func(int64, int64) bool { return len(o.all) < maxLoadedSessions })
	if next == noSession {
		return
	}
	o.times = o.times[:0]
	for _, row := range rows {
		o.times = append(o.times, b.Columns[o.time].IntAt(int(row)))
	}
	slices.Sort(o.times)
	for _, at := range o.times {
		if end := at + o.config.Gap; next <= end {
			next = o.loadWhile(slot, o.lastStart(slot, next, at), func(start, _ int64) bool { return start <= end })
		}
	}
}

// lastStart returns the latest start of a session in the range from first to limit, or first if there is no later one.
// State can be scanned only forward, so it bisects.
func (o *Operator) lastStart(slot state.Slot, first, limit int64) int64 {
	var page [1]state.Element
	for first < limit {
		middle := first + int64(uint64(limit-first)/2)
		if found := state.ScanPage(o.ctx.State, slot, open, o.startKey(middle), 1, page[:0]); len(found) > 0 && startOf(found[0].Key) <= limit {
			first = startOf(found[0].Key)
		} else {
			limit = middle
		}
	}
	return first
}
