package disk

import (
	"fmt"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// maxUnmerged limits the generations that wait to be written. A task that is further ahead of the disk waits.
const maxUnmerged = 2

// flush is a generation that is to be written as a run.
type flush struct {
	number uint32
	epoch  uint64
	frozen *generation
	run    *run // nil unless the checkpoint is written from the run
	hidden bool // it is not added to the tree
}

// generation is released when both the tree and the checkpoint have its changes.
type generation struct {
	state.Frozen
	holds atomic.Int32
}

func newGeneration(changes state.Frozen, holds int32) *generation {
	g := &generation{Frozen: changes}
	g.holds.Store(holds)
	return g
}

func (g *generation) letGo() {
	if g.holds.Add(-1) == 0 {
		g.Release()
	}
}

// freeze ends the tier's generation and starts to write it.
func (b *Backend) freeze(holds int32, r *run) *generation {
	f := flush{number: b.hot.Generation(), run: r}
	f.frozen = newGeneration(b.hot.Freeze(), holds)
	b.send(f)
	return f.frozen
}

// flushNow adds entries that are not in the tier to the tree, and to r unless it is nil. It waits for all flushes.
func (b *Backend) flushNow(entries state.Frozen, r *run) {
	for b.send(flush{number: b.hot.Generation() - 1, frozen: newGeneration(entries, 1), run: r}); b.unmerged > 0; {
		b.settle(wait)
	}
}

// send queues a flush before it waits, because waiting can fail the task, and Close waits for every run.
func (b *Backend) send(f flush) {
	f.epoch, b.changes = b.epoch, b.changes+f.frozen.Len()
	b.flushes <- f
	for b.unmerged++; b.unmerged > maxUnmerged; {
		b.settle(wait)
	}
}

type patience uint8

// Whether settle waits until a generation is merged.
const (
	noWait patience = iota
	wait
)

// settle learns which generations are merged.
func (b *Backend) settle(p patience) {
	for b.unmerged > 0 {
		var number uint32
		if p == wait {
			number = <-b.merged
		} else {
			select {
			case number = <-b.merged:
			default:
				return
			}
		}
		p = noWait
		b.checkDisk()
		b.unmerged--
		b.below = number
		b.hot.Merged(number)
	}
}

// flushAll is the goroutine that writes generations, in order.
func (b *Backend) flushAll() {
	for f := range b.flushes {
		b.write(f)
		f.frozen.letGo()
		if f.run != nil {
			close(f.run.written)
		}
		b.merged <- f.number
	}
}

func (b *Backend) write(f flush) {
	if f.frozen.Len() == 0 {
		return
	}
	s, err := b.files.Write(f.frozen.Entries())
	if err != nil {
		if b.files.Fail(fmt.Errorf("write a temporary file: %w", err)); f.run != nil {
			f.run.err = b.files.Err()
		}
		return
	}
	if f.run != nil {
		b.tree.Retain(s)
		f.run.segments, f.run.bytes = []*snapshot.Segment{s}, s.Length
		b.countSpilled(s.Length)
	}
	if !f.hidden {
		b.tree.Add(s, f.epoch)
	}
}
