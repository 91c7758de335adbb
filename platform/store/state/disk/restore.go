package disk

import (
	"cmp"
	"slices"
	"sort"
	"sync"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// rangeBlocks is the size of a timerRange in units of snapshot.BlockBytes, up to maxRanges of them.
	rangeBlocks = 8
	maxRanges   = 1 << 17
	// Up to scanRanges adjacent ranges are read together, by each of timerScanners goroutines.
	scanRanges    = 8
	timerScanners = 8
	scanReadBytes = 2 * lsm.ScanBytes // per segment
)

// timerRange is a range of hashes whose restored timers of one kind are not in the timerIndex yet.
type timerRange struct {
	first, last uint64
	due         int64 // none of them is earlier
}

// RestoresInPlace implements snapshot.InPlaceRestorer.
func (b *Backend) RestoresInPlace() bool {
	return !b.used && b.loader == nil && b.tree.Bytes() == 0 && b.loading == state.LoadUnchanged
}

// RestoreInPlace implements snapshot.InPlaceRestorer. It reads the indexes of the segments and a sample of their entries.
func (b *Backend) RestoreInPlace(o snapshot.Origin, m *snapshot.Manifest) error {
	base, err := b.tree.Restore(o, m)
	if err != nil {
		return err
	}
	b.used = true
	b.filter.drop()
	b.deferral.nextEpoch(b.tree.Follows())
	first, last := o.Groups.Hashes()
	if b.Stores(state.TimerState) {
		b.listTimerRanges(base, first, last)
	}
	return b.estimateSizes(first, last)
}

func (b *Backend) listTimerRanges(base *snapshot.Reader, first, last uint64) {
	width := (last - first) / uint64(min(base.Blocks(first, last)/rangeBlocks+1, maxRanges))
	for from, to := first, first; to < last; from = to + 1 {
		to = from + min(width, last-from)
		next := base.NextTimers(from, to)
		for kind, due := range []int64{next.Event, next.Processing} {
			// A range without timers stays listed, because NoTimer is also the time of a timer at the end of time.
			b.unindexed[kind] = append(b.unindexed[kind], timerRange{from, to, due})
		}
	}
	for _, ranges := range b.unindexed {
		slices.SortFunc(ranges, func(x, y timerRange) int { return cmp.Compare(x.due, y.due) })
	}
}

// indexTimers indexes the restored timers of all ranges in which one can be due.
func (b *Backend) indexTimers(kind state.TimerKind, upTo int64) {
	ranges := b.unindexed[kind-state.EventTime]
	if len(ranges) == 0 || ranges[0].due > upTo {
		return
	}
	n := sort.Search(len(ranges), func(i int) bool { return ranges[i].due > upTo })
	b.unindexed[kind-state.EventTime] = ranges[n:]
	for batch := range slices.Chunk(joinRanges(ranges[:n]), timerScanners) {
		var timers [timerScanners][]coldTimer
		var failures [timerScanners]error
		var scans sync.WaitGroup
		for i, r := range batch {
			scans.Go(func() { timers[i], failures[i] = b.firstTimers(kind, r) })
		}
		b.awaitReads(len(batch), scanReadBytes, scans.Wait)
		b.check(cmp.Or(failures[:]...))
		for _, t := range slices.Concat(timers[:]...) {
			if !b.hot.Has([]byte(t.key), t.hash) { // a key in the tier is indexed when it is evicted
				b.timersOf(kind).add(t)
			}
		}
	}
}

// joinRanges joins adjacent ranges, in place.
func joinRanges(ranges []timerRange) []timerRange {
	slices.SortFunc(ranges, func(x, y timerRange) int { return cmp.Compare(x.first, y.first) })
	out := ranges[:0]
	for i, r := range ranges {
		if i%scanRanges > 0 && out[len(out)-1].last+1 == r.first {
			out[len(out)-1].last = r.last
		} else {
			out = append(out, r)
		}
	}
	return out
}

// firstTimers returns the earliest stored timer of each key in a range. It is safe for concurrent use.
func (b *Backend) firstTimers(kind state.TimerKind, r timerRange) (out []coldTimer, err error) {
	it := b.tree.NewIterator(snapshot.IteratorOptions{ReadAhead: scanReadBytes, Concurrent: true})
	defer it.Release()
	for e := it.SeekGE(&state.Entry{Hash: r.first}, r.last); e != nil; {
		if e.State == state.TimerState {
			t, err := state.ParseTimerSub(e.Sub)
			switch {
			case err != nil:
				return nil, err
			case t.Kind < kind:
				e = it.Next()
				continue
			case t.Kind == kind:
				out = append(out, coldTimer{t.Time, e.Hash, t.Name, string(e.Key)})
			}
		}
		e = it.NextCollection()
	}
	return out, it.Err()
}
