package streamindex

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// history applies random operations, and reports whether they only appended messages and removed the oldest ones.
func history(r *rig, rng *rand.Rand) (last *rig, plain bool) {
	ctx, plain := r.t.Context(), true
	r.publish(rng, 300_000)
	for range rng.IntN(10) {
		s := r.state()
		some := s.FirstSeq + rng.Uint64N(s.Msgs/2+1)
		switch n := rng.IntN(20); {
		case n < 6:
			r.summarize()
		case n < 12:
			r.publish(rng, rng.IntN(100_000))
		case n < 14:
			r.config.MaxBytes = int64(200_000 + rng.IntN(200_000))
			r.update()
		case n < 16: // as for tiering
			blocks := numberedFiles(streamIn(r.dir).blockDir(), blockfile.Suffix)
			if first := must(blockfile.FirstSequence(streamIn(r.dir).blockPath(blocks[rng.IntN(min(3, len(blocks)))]))); first > 1 {
				check(r.stream.Purge(ctx, jetstream.WithPurgeSequence(first)))
			}
		case n < 17:
			check(r.stream.Purge(ctx, jetstream.WithPurgeSequence(some+1)))
			plain = false
		case n < 18:
			_ = r.stream.DeleteMsg(ctx, some) // it may be deleted already
			plain = false
		case n < 19:
			_ = r.stream.SecureDeleteMsg(ctx, some) // the same
			plain = false
		default:
			r.stop()
			r = start(r.t, r.dir)
		}
	}
	if rng.IntN(4) > 0 {
		r.publish(rng, 1+rng.IntN(50_000))
	}
	return r, plain
}

// powerCut damages files that may not have been synced, and reports whether all blocks are intact.
func powerCut(s stream, rng *rand.Rand) (intact bool) {
	blocks, summaries := numberedFiles(s.blockDir(), blockfile.Suffix), numberedFiles(s.summaryDir(), summarySuffix)
	last := s.blockPath(blocks[len(blocks)-1])
	size := must(os.Stat(last)).Size()
	switch n := rng.IntN(12); {
	case n == 0 && size > 0:
		check(os.Truncate(last, rng.Int64N(size)*int64(rng.IntN(2))))
	case n == 1 && len(blocks) > 1:
		check(os.Remove(last))
	case n == 2:
		block := blocks[rng.IntN(len(blocks))]
		if path := s.blockPath(block); must(os.Stat(path)).Size() > 0 && (block == blocks[0] || !slices.Contains(summaries, block)) {
			flip(path, rng.IntN)
		}
	case n == 3 || n == 4: // the newest files exist, but have no data
		for i := range 1 + rng.Uint64N(3) {
			check(os.WriteFile(s.blockPath(blocks[len(blocks)-1]+1+i), nil, 0o600))
		}
		return true
	case n < 7 && len(summaries) > 0:
		flip(s.summaryPath(summaries[rng.IntN(len(summaries))]), rng.IntN)
		return true
	default:
		return true
	}
	return false
}

// The expected contents are those after NATS's own recovery.
func TestARestoredIndexEqualsARebuiltOne(t *testing.T) {
	seed, written := testseed.Next(t), 0
	cases := testseed.Size(30, 400)
	for i := range cases {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			r, plain := history(newRig(t), rng)
			crashed := copyOf(t, r.dir)
			plain = powerCut(streamIn(crashed), rng) && plain && streamIn(crashed).blocks() != nil
			control := start(t, copyOf(t, crashed))
			wrote := restored(t, crashed)
			_, missing := os.Stat(streamIn(crashed).indexPath())
			got := start(t, crashed)
			if (plain || wrote) && (got.rebuilt.Load() || missing != nil) {
				t.Errorf("NATS read the whole stream; Restore wrote an index: %t", wrote)
			}
			if wrote {
				written++
			}
			want := control.contents()
			for j, line := range got.contents() {
				if line != want[j] {
					t.Fatalf("line %d is\n%s\nbut expected\n%s", j, line, want[j])
				}
			}
		})
	}
	if written < cases/4 {
		t.Errorf("only %d of %d cases restored an index", written, cases)
	}
}

func TestRestoreReadsOnlyBlocksWithoutAValidSummary(t *testing.T) {
	r := newRig(t)
	r.publish(rand.New(rand.NewPCG(1, 1)), 300_000)
	// reads reports whether Restore notices a wrong checksum in an inner block.
	reads := func(modified bool) bool {
		crashed := copyOf(t, r.dir)
		block := streamIn(crashed).blockPath(2)
		if flip(block, func(size int) int { return size - 1 }); modified {
			check(os.Chtimes(block, time.Time{}, time.Now().Add(time.Minute)))
		}
		return !restored(t, crashed)
	}
	if !reads(false) {
		t.Error("a block without a summary was not read")
	}
	if r.summarize(); reads(false) {
		t.Error("a summarized block was read")
	}
	if !reads(true) {
		t.Error("a block that had changed since its summary was not read")
	}
}

func TestOnlyDurableAndSettledBlocksAreSummarized(t *testing.T) {
	r := newRig(t)
	r.publish(rand.New(rand.NewPCG(1, 1)), 300_000)
	s := streamIn(r.dir)
	failure, now := errors.New("fsync failed"), time.Now().Add(time.Hour)
	z := NewSummarizer(r.dir, func(context.Context) error { return failure })
	z.now = func() time.Time { return now }
	expect := func(when string, want []uint64) {
		t.Helper()
		if err := z.step(t.Context()); !errors.Is(err, failure) {
			t.Fatalf("%s: got the error %v, expected %v", when, err, failure)
		}
		if got := numberedFiles(s.summaryDir(), summarySuffix); !slices.Equal(got, want) {
			t.Fatalf("%s: blocks %v have summaries, expected %v", when, got, want)
		}
	}
	expect("without a sync", nil)
	failure, now = nil, must(os.Stat(s.blockPath(1))).ModTime()
	expect("with recent blocks", nil)
	now = now.Add(time.Hour)
	blocks := s.blocks()
	expect("later", blocks[1:len(blocks)-1])
	later := time.Now().Add(time.Minute) // the purge may be too quick for the clock of the file system
	check(r.stream.Purge(t.Context(), jetstream.WithPurgeSequence(must(blockfile.FirstSequence(s.blockPath(blocks[2]))))))
	check(os.Chtimes(s.blockDir(), later, later))
	expect("after a purge", blocks[3:len(blocks)-1])
}
