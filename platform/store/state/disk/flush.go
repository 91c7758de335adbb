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
	// committed, unless it is nil, waits for the generation's checkpoint, and reports whether that replaces the run.
	committed func() bool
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

// spill freezes a generation before its barrier, and starts to write it.
func (b *Backend) spill() {
	number := b.hot.Generation()
	b.deferral.frozenBytes += b.dirtyBytes()
	b.send(flush{number: number, run: b.addRun(), frozen: newGeneration(b.hot.Freeze(), 1)})
}

// freezeLast freezes the last generation of an epoch, from which both the checkpoint and the tree take the changes.
func (b *Backend) freezeLast() *generation {
	b.deferral.frozenBytes += b.dirtyBytes()
	number, changes := b.hot.Generation(), b.hot.FreezeGeneration()
	f := flush{number: number, frozen: newGeneration(changes, 2)}
	if b.deferral.enabled && changes.Len() > 0 {
		epoch, stop := b.epoch, b.deferral.begin()
		f.committed = func() bool {
			first, last := changes.Hashes()
			return b.tree.AwaitCommit(stop, epoch, first, last)
		}
	}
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
	if f.run != nil { // a later checkpoint waits for it
		b.deferral.end()
	}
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
			b.deferral.end()
			number = <-b.merged
		} else {
			select {
			case number = <-b.merged:
			default:
				return
			}
		}
		p = noWait
		b.markMerged(number)
	}
}

func (b *Backend) markMerged(number uint32) {
	b.checkDisk()
	b.unmerged--
	b.below = number
	b.hot.Merged(number)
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
	if f.frozen.Len() == 0 || f.committed != nil && f.committed() {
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
