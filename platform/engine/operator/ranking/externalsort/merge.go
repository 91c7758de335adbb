package externalsort

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/store/state"
)

// The size at which buffered rows are stored as a sorted run, and the size of a run's blocks. The final merge holds one
// block of each run in memory, so sorting 100 GB requires 200 MiB.
const (
	runBytes   = 32 << 20
	blockBytes = 64 << 10
)

var errRun = errors.New("the intermediate data stored by the sort is corrupt")

// keep sorts the buffered rows and stores them as a run.
func (o *Operator) keep() error {
	if len(o.now.rows) == 0 {
		return nil
	}
	o.now.sort(o.config.Changes)
	var block []byte
	number := uint32(0)
	flush := func() error {
		if err := o.ctx.State.Put(o.slot(o.runs, number), blocks, block); err != nil {
			return fmt.Errorf("cannot store the sorted rows: %w", err)
		}
		block, number = block[:0], number+1
		return nil
	}
	for _, a := range o.now.rows {
		row := o.now.bytes[a.from : a.from+a.whole]
		if len(block) > 0 && len(block)+len(row) > blockBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		block = appendRow(block, row[:a.place], row[a.place:], a.takesBack)
	}
	if err := flush(); err != nil {
		return err
	}
	o.now.reset()
	o.runs++
	return nil
}

// slot returns the state slot of a block.
func (o *Operator) slot(run, block uint32) state.Slot {
	k := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(o.key[:0], run), block)
	o.key, o.hash[0] = k, key.Hash(k)
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: k, Offsets: []int32{0, int32(len(k))}}, o.hash[:], o.slots[:0])
	return o.slots[0]
}

// head is the next row of a run.
type head struct {
	run, block uint32
	bytes      []byte // a copy of the block, because another run's block can evict it
	rest       []byte
	place, row []byte
	takesBack  bool
}

// heads is a heap of runs, ordered by their next rows.
type heads struct {
	runs                 []*head
	changes, newestFirst bool
}

func (h *heads) Len() int      { return len(h.runs) }
func (h *heads) Swap(i, j int) { h.runs[i], h.runs[j] = h.runs[j], h.runs[i] }
func (h *heads) Push(x any)    { h.runs = append(h.runs, x.(*head)) }

// Pop implements heap.Interface.
func (h *heads) Pop() any {
	last := h.runs[len(h.runs)-1]
	h.runs = h.runs[:len(h.runs)-1]
	return last
}

// Less implements heap.Interface.
func (h *heads) Less(i, j int) bool {
	a, b := h.runs[i], h.runs[j]
	c := bytes.Compare(a.place, b.place)
	if c == 0 && h.changes {
		c = bytes.Compare(a.row, b.row)
	}
	if c == 0 {
		return (a.run < b.run) != h.newestFirst
	}
	return c < 0
}

// advance moves to the next row, and returns false at the end of the run. It deletes each block from state as it loads it.
func (o *Operator) advance(h *head) (bool, error) {
	if len(h.rest) == 0 {
		slot := o.slot(h.run, h.block)
		b, ok := o.ctx.State.Get(slot, blocks)
		if !ok {
			return false, nil
		}
		h.bytes = append(h.bytes[:0], b...)
		h.rest = h.bytes
		h.block++
		o.ctx.State.Clear(slot, blocks)
		o.ctx.State.Advance(o.ctx.Clock()) // frees memory
	}
	var ok bool
	if h.place, h.row, h.takesBack, h.rest, ok = readRow(h.rest); !ok {
		return false, errRun
	}
	return true, nil
}

// merged calls yield for all rows in order, except those that were retracted.
func (o *Operator) merged(yield func(row []byte) (bool, error)) error {
	if err := o.keep(); err != nil {
		return err
	}
	all := &heads{changes: o.config.Changes, newestFirst: o.config.LastWins}
	for run := range o.runs {
		h := &head{run: run}
		if more, err := o.advance(h); err != nil {
			return err
		} else if more {
			all.runs = append(all.runs, h)
		}
	}
	heap.Init(all)
	var equal equals
	for all.Len() > 0 {
		h := all.runs[0]
		var more bool
		var err error
		if o.config.Changes {
			more, err = equal.add(h, yield)
		} else {
			more, err = yield(h.row)
		}
		if err != nil || !more {
			return err
		}
		if more, err = o.advance(h); err != nil {
			return err
		}
		if more {
			heap.Fix(all, 0)
		} else {
			heap.Pop(all)
		}
	}
	_, err := equal.flush(yield)
	return err
}

// equals counts identical rows. A retraction cancels one of them.
type equals struct {
	row   []byte
	count int
}

func (e *equals) add(h *head, yield func([]byte) (bool, error)) (more bool, err error) {
	if more = true; !bytes.Equal(e.row, h.row) {
		more, err = e.flush(yield)
		e.row = append(e.row[:0], h.row...)
	}
	if h.takesBack {
		e.count--
	} else {
		e.count++
	}
	return more, err
}

func (e *equals) flush(yield func([]byte) (bool, error)) (more bool, err error) {
	for more = true; e.count > 0 && more && err == nil; e.count-- {
		more, err = yield(e.row)
	}
	e.count = 0
	return more, err
}
