package rank

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// If the input is append-only and only a few rows per group are selected, they are stored as one value:
//
//	| sort key length 4 | row length 4 | sort key | row | and so on, in order

// fewRows identifies such a state in the job graph. Operators that were planned earlier use a different format.
const fewRows = "sql first rows"

// mostFew is the maximum number of rows that are stored as one value.
const mostFew = 16

func (c *Config) few() bool { return !c.Changes && c.Last > 0 && c.Last <= mostFew }

const fewHead = 8

// few holds the rows of the current group.
type few struct {
	stored []byte  // a copy of the value before the batch
	before []entry // the rows in stored
	ranked []candidate
	keys   []byte // of the batch's rows in ranked

	value []byte  // the value after the batch
	after []entry // the rows in value
}

// candidate is a stored row, or a row of the batch. The latter has a nil row, and is packed only if no later row of the
// batch displaces it.
type candidate struct {
	entry
	index int32 // in the batch
}

// appendEntries appends views of the rows in a value.
func appendEntries(dst []entry, value []byte) []entry {
	for len(value) > 0 {
		row := fewHead + int(binary.LittleEndian.Uint32(value))
		end := row + int(binary.LittleEndian.Uint32(value[4:]))
		dst, value = append(dst, entry{value[fewHead:row:row], value[row:end:end]}), value[end:]
	}
	return dst
}

// load returns the stored rows of a group.
func (o *Operator) load(slot state.Slot) []entry {
	f := &o.few
	value, _ := o.ctx.State.Get(slot, rows)
	f.stored = append(f.stored[:0], value...)
	f.before = appendEntries(f.before[:0], f.stored)
	return f.before
}

// nextNumber returns an arrival number after those of the stored rows.
func nextNumber(stored []entry, lastWins bool) int64 {
	latest := int64(0)
	for _, e := range stored {
		n := int64(binary.BigEndian.Uint64(e.key[len(e.key)-ordering.NumberBytes:]))
		if lastWins {
			n = math.MaxInt64 - n
		}
		latest = max(latest, n)
	}
	return latest + 1
}

// rankFew merges rows of a batch with the stored rows, and reports whether one of them is within the selected ranks.
func (o *Operator) rankFew(stored []entry, b *batch.Batch, arrived []int32) (changed bool) {
	f, last := &o.few, int(o.last)
	f.ranked, f.keys = f.ranked[:0], f.keys[:0]
	for _, e := range stored {
		f.ranked = append(f.ranked, candidate{entry: e})
	}
	number := nextNumber(stored, o.config.LastWins)
	for _, row := range arrived {
		from := len(f.keys)
		f.keys = ordering.Numbered(o.order.Append(f.keys, b.Columns, int(row)), number, o.config.LastWins)
		key, at := f.keys[from:], len(f.ranked)
		for at > 0 && bytes.Compare(key, f.ranked[at-1].key) < 0 {
			at--
		}
		if at == last {
			f.keys = f.keys[:from]
			continue
		}
		if len(f.ranked) < last {
			f.ranked = append(f.ranked, candidate{})
		}
		copy(f.ranked[at+1:], f.ranked[at:])
		f.ranked[at] = candidate{entry{key: key}, row}
		number, changed = number+1, true
	}
	return changed
}

// takeFew adds rows to their group.
func (o *Operator) takeFew(b *batch.Batch, slot state.Slot, arrived []int32) error {
	if o.clock != nil {
		o.clock.ArmAll(o.ctx.State, slot, 0, b, arrived)
	}
	f := &o.few
	if !o.rankFew(o.load(slot), b, arrived) {
		return nil
	}
	f.value = f.value[:0]
	for _, c := range f.ranked {
		head := len(f.value)
		f.value = append(binary.LittleEndian.AppendUint64(f.value, uint64(len(c.key))), c.key...)
		if c.row != nil {
			f.value = append(f.value, c.row...)
		} else {
			f.value = o.format.Append(f.value, b.Columns, int(c.index))
		}
		size := len(f.value) - head - fewHead
		binary.LittleEndian.PutUint32(f.value[head+4:], uint32(size-len(c.key)))
		if limit := state.MaxValueBytes/int(o.last) - fewHead; c.row == nil && size > limit {
			reason := fmt.Sprintf("the row has %d bytes including its sort key, but the limit per row of a top-%d query is %d: select fewer columns", size, o.last, limit)
			if err := o.ctx.Refuse(reason, b, int(c.index)); err != nil {
				return err
			}
			// The rows that it displaced compete again.
			return o.takeFew(b, slot, slices.DeleteFunc(arrived, func(row int32) bool { return row == c.index }))
		}
	}
	f.after = appendEntries(f.after[:0], f.value)
	if err := o.ctx.State.Put(slot, rows, f.value); err != nil {
		return fmt.Errorf("cannot store the top-N rows: %w", err)
	}
	if o.config.once() {
		return nil
	}
	return o.difference(f.before, f.after, 0)
}
