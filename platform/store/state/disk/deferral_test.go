package disk

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

func TestARunIsWrittenOnlyIfNoCommitReplacesIt(t *testing.T) {
	const keys, valueBytes = 500, 1000
	for name, c := range map[string]struct {
		groups         snapshot.Groups
		commit, writes bool
	}{
		"commit":                      {snapshot.AllGroups(), true, false},
		"no commit":                   {snapshot.AllGroups(), false, true},
		"keys outside the key groups": {snapshot.Groups{First: 0, Last: 127}, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			s, p, value := testStore(t, 1<<20), newPipeline(t), state.Descriptor{Name: "v", Form: state.Single}
			p.origin.Groups = c.groups
			put := func(b *Backend, version byte) {
				for n := range keys {
					check(b.Put(slotOf(b, n), 0, bytes.Repeat([]byte{version}, valueBytes)))
				}
			}
			b := open(t, s, state.Options{Descriptors: []state.Descriptor{value}})
			put(b, 1)
			var files atomic.Int32
			s.wrapWriter = func(w io.Writer) io.Writer { files.Add(1); return w }
			b = p.restart(b, 1, value)

			put(b, 2)
			f := b.Freeze()
			if c.commit {
				p.commit(f)
				b.markMerged(<-b.merged)
			} else {
				b.awaitMerge()
			}
			f.Release()
			if written := files.Load() > 0; written != c.writes {
				t.Errorf("a run was written: %t, want %t", written, c.writes)
			}
			b.Advance(1)
			b.toCold(b.hot.EvictAll(b.going))
			for n := range keys {
				if v, _ := b.Get(slotOf(b, n), 0); len(v) != valueBytes || v[0] != 2 {
					t.Fatalf("key %d has the value %.1q after its eviction, want version 2", n, v)
				}
			}
		})
	}
}

func TestOnlyTheExcessOfAnEpochIsSpilled(t *testing.T) {
	const tierBytes, keys = 4 << 20, 3300 // an epoch takes about as much memory as the tier has
	p, value := newPipeline(t), state.Descriptor{Name: "v", Form: state.Single}
	b := p.restart(open(t, testStore(t, tierBytes), state.Options{Descriptors: []state.Descriptor{value}}), 1, value)
	var spilled int64
	for epoch := range 3 {
		for n := range keys {
			check(b.Put(slotOf(b, epoch*keys+n), 0, make([]byte, 1000)))
			b.Advance(1)
		}
		f := b.Freeze()
		for p.commit(f); b.unmerged > 0; {
			b.markMerged(<-b.merged)
		}
		spilled = b.spilled.Load()
		f.Release()
	}
	if spilled == 0 || spilled > keys*1000/2 {
		t.Errorf("%d of the last epoch's %d bytes were spilled, want about a third", spilled, keys*1000)
	}
}

func TestLateCommitsPauseTheDeferral(t *testing.T) {
	var d deferral
	d.nextEpoch(true)
	var got []byte
	for range 16 {
		got = append(got, map[bool]byte{true: 'D', false: '-'}[d.enabled])
		d.late = d.enabled
		d.nextEpoch(true)
	}
	if want := "DD-D---D-------D"; string(got) != want {
		t.Errorf("the deferred epochs are %s, want %s", got, want)
	}
}
