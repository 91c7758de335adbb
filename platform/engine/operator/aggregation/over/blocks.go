package over

import (
	"bytes"
	"slices"
	"sort"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// blockRows is the least number of rows in a block that results from a split.
	blockRows = 32
	// minIndexedRows is the number of rows from which a key gets a block index.
	minIndexedRows = 4 * blockRows
	// blockBytes is the approximate memory of a block, besides its sort key and its accumulator.
	blockBytes = 96
)

// blockIndex divides the stored rows of a key with updating results into blocks, so that a change recomputes only the blocks
// that it can affect. Peers are always in the same block. Indexes are not stored.
type blockIndex struct {
	blocks []block
	rows   int
	bytes  int64
}

type block struct {
	// first has the lowest sort key that belongs to the block. It is empty for the first block.
	first eventtimebuffer.Entry
	rows  int
	prefix
}

// prefix summarizes the rows before a block. It is valid only for cumulative functions.
type prefix struct {
	acc          []byte
	count, ranks int64 // the number of rows, and of their distinct sort keys
}

// prefixAt summarizes the rows before row i, which must be the first of its peers and the next to be appended.
func (w *window) prefixAt(i int) prefix {
	p := prefix{acc: bytes.Clone(w.rows.Accs[0]), count: w.before.count + int64(i)}
	if w.dense != nil {
		p.ranks = w.before.ranks + w.dense[i-1]
	}
	return p
}

// reach describes which results a change affects.
type reach struct {
	margin     int64 // how many rows before and after the change are required
	distance   int64 // the same as a difference of sort values, for a RANGE frame
	cumulative bool  // all later results are affected
}

// reach returns nil if the results of a range of rows cannot be computed without the others.
func (c *Config) reach(set *aggfunc.Set) *reach {
	r := &reach{}
	switch {
	case c.TTLMs > 0 || c.Following != 0 || c.ToLast || c.Skips != 0:
		return nil
	case len(c.Calls) == 0:
	case c.Preceding < 0 && set.UsesMaps(), c.Preceding >= 0 && len(c.Places) > 0:
		return nil
	case c.Preceding < 0:
		r.cumulative = true
	case slices.ContainsFunc(c.Calls, func(f aggfunc.Call) bool { return f.Distinct && f.Fn != "COUNT" }):
		return nil // the order of distinct values depends on rows that have left the frame
	case c.Rows:
		r.margin = c.Preceding
	default:
		r.distance = c.Preceding
	}
	for _, p := range c.Places {
		switch p.Fn {
		case Lag, Lead:
			r.margin = max(r.margin, 2*min(p.Offset, 1<<40)) // an affected row can look in the other direction as well
		case Rank, DenseRank:
			r.cumulative = true
		default:
			return nil
		}
	}
	return r
}

// span is a range of blocks, and the rows of a batch that change it.
type span struct {
	from, to int // to is exclusive
	rows     []int32
}

// spans returns the disjoint ranges of blocks that the listed rows require, in order. The rows at the edges of a range have
// incomplete frames, but no change affects them, so their results are the same before and after.
func (o *Operator) spans(x *blockIndex, b *batch.Batch, rows []int32) (merged []span) {
	l := o.live
	all := make([]span, len(rows))
	for i, row := range rows {
		l.key = ordering.Numbered(l.order.Append(l.key[:0], b.Columns, int(row)), 0, false)
		all[i] = o.spanOf(x.blocks, eventtimebuffer.Entry{Key: l.key})
		all[i].rows = rows[i : i+1 : i+1]
	}
	// Peers have the same span, so a stable sort keeps the order of the changes to a row.
	slices.SortStableFunc(all, func(p, q span) int { return p.from - q.from })
	for _, s := range all {
		if n := len(merged) - 1; n >= 0 && s.from < merged[n].to {
			merged[n].to, merged[n].rows = max(merged[n].to, s.to), append(merged[n].rows, s.rows...)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

func (o *Operator) spanOf(blocks []block, change eventtimebuffer.Entry) span {
	r := o.live.reach
	at := sort.Search(len(blocks)-1, func(i int) bool { return bytes.Compare(blocks[i+1].first.Place(), change.Place()) > 0 })
	beyond := func(i, side int) bool {
		w := window{Operator: o, all: []eventtimebuffer.Entry{blocks[i].first, change}}
		return r.distance == 0 || w.apart(0, 1, int64(side)*r.distance, side)
	}
	s := span{from: at, to: at + 1}
	for n := int64(0); s.from > 0 && (n < r.margin || !beyond(s.from, -1)); n += int64(blocks[s.from].rows) {
		s.from--
	}
	if r.cumulative {
		s.to = len(blocks)
	}
	for n := int64(0); s.to < len(blocks) && (n < r.margin || !beyond(s.to, 1)); s.to++ {
		n += int64(blocks[s.to].rows)
	}
	return s
}

// changeBlocks applies the listed rows of a key that has an index, and emits the changes of its results.
func (o *Operator) changeBlocks(slot state.Slot, x *blockIndex, b *batch.Batch, rows []int32) error {
	for _, s := range slices.Backward(o.spans(x, b, rows)) { // replacing blocks moves the later ones
		before := o.readBlocks(slot, x.blocks, s)
		if err := o.keepRows(slot, b, s.rows); err != nil {
			return err
		}
		after := o.readBlocks(slot, x.blocks, s)
		blocks := split(x.blocks[s.from], after)
		if err := o.difference(before, after, blocks); err != nil {
			return err
		}
		if len(after) == 0 && s.from > 0 {
			blocks = nil
		}
		o.replaceBlocks(x, s, blocks)
		o.reader.Release()
	}
	return nil
}

func (o *Operator) readBlocks(slot state.Slot, blocks []block, s span) (out []eventtimebuffer.Entry) {
	var from []byte
	if s.from > 0 {
		from = blocks[s.from].first.Place()
	}
	o.cursor.Begin(o.ctx.State, slot, rowsWaiting, from)
	for key, row, ok := o.cursor.Next(); ok; key, row, ok = o.cursor.Next() {
		if s.to < len(blocks) && bytes.Compare(key, blocks[s.to].first.Place()) >= 0 {
			break
		}
		out = append(out, o.reader.Copy(key, row))
	}
	return out
}

// split divides rows into blocks, the first of which starts like the given one. The others have no prefix yet.
func split(first block, entries []eventtimebuffer.Entry) []block {
	first.rows = 0
	blocks := []block{first}
	for i := range entries {
		if blocks[len(blocks)-1].rows >= blockRows && len(entries)-i >= blockRows && !bytes.Equal(entries[i].Place(), entries[i-1].Place()) {
			blocks = append(blocks, block{first: eventtimebuffer.Entry{Key: entries[i].Key}})
		}
		blocks[len(blocks)-1].rows++
	}
	return blocks
}

func (o *Operator) replaceBlocks(x *blockIndex, s span, blocks []block) {
	measure := func(blocks []block) (rows int, size int64) {
		for i := range blocks {
			rows, size = rows+blocks[i].rows, size+int64(blockBytes+len(blocks[i].first.Key)+len(blocks[i].acc))
		}
		return rows, size
	}
	oldRows, oldSize := measure(x.blocks[s.from:s.to])
	newRows, newSize := measure(blocks)
	o.ctx.Memory.Charge(newSize)
	o.ctx.Memory.Release(oldSize)
	x.blocks, x.rows, x.bytes = slices.Replace(x.blocks, s.from, s.to, blocks...), x.rows+newRows-oldRows, x.bytes+newSize-oldSize
}

func (o *Operator) dropIndex(slot state.Slot, x *blockIndex) {
	key, _ := o.ctx.State.Key(slot)
	o.ctx.Memory.Release(x.bytes)
	delete(o.live.indexes, string(key))
}
