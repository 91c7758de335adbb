package connectortest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// Way describes a pipeline from a source to a sink on one server.
type Way struct {
	// Source and Sink create new instances, as another process would, that connect through dial.
	Source func(t *testing.T, dial Dial) connector.Source
	Sink   func(t *testing.T, dial Dial) connector.Sink
	// Put sends n rows to the source that differ from those of other calls.
	Put func(t *testing.T, n int)
	// Visible lists the rows that the sink has written, one string per row, in any order.
	Visible func(t *testing.T) []string
	// Once requires that no row is visible twice.
	Once bool
	// Requests is the maximum number of requests that a process sends before it is killed. 0 means 60.
	Requests int
}

const (
	kills   = 20 // of the process, at any of its requests
	outages = 3  // of the server
	dose    = 30 // rows that are added for each of them
	// whole limits the duration of the test, even on a busy machine.
	whole = 8 * time.Minute
)

// Survive checks that all rows arrive although processes are killed at arbitrary requests and the server is temporarily
// unreachable. WEIR_SURVIVE_SEED sets the seed, and WEIR_SURVIVE_AWAY sets the length of an outage (default 1s).
func Survive(t *testing.T, w Way) {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("WEIR_SURVIVE_SEED"), "1"), 10, 64)
	away, err2 := time.ParseDuration(cmp.Or(os.Getenv("WEIR_SURVIVE_AWAY"), "1s"))
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), whole)
	defer cancel()
	r := &trial{Way: w, t: t, random: rand.New(rand.NewPCG(seed, 0)), now: state{seen: map[string]bool{}}}
	for i := range kills + outages {
		life, end := context.WithCancel(ctx)
		f := &fuse{left: 1 + r.random.IntN(cmp.Or(w.Requests, 60)), sends: r.random.IntN(2) == 0, blown: end}
		goesOn := func() bool { return true } // until it is killed
		if i%(kills/outages) == kills/outages-1 {
			f.blown, f.lasts, goesOn = func() {}, away, func() bool { return !f.over() }
		}
		r.put()
		for err := errors.New("not begun"); err != nil && life.Err() == nil; { // a long outage restarts the job
			if err = r.run(life, f.dial, goesOn); errors.Is(err, connector.ErrPermanent) || errors.Is(err, connector.ErrInDoubt) {
				t.Fatalf("seed %d: life %d: %v", seed, i, err)
			}
		}
		end()
	}
	if err := r.run(ctx, nil, func() bool { return false }); err != nil {
		t.Fatalf("seed %d: in peace: %v", seed, err)
	}
	got := w.Visible(t)
	if w.Once {
		once(t, fmt.Sprint("seed ", seed), got, r.total)
		return
	}
	n := len(got)
	slices.Sort(got)
	if different := len(slices.Compact(got)); different != r.total {
		t.Errorf("seed %d: %d rows are visible, %d of them different, want %d", seed, n, different, r.total)
	}
}

// state is the content of a checkpoint.
type state struct {
	checkpoint uint64
	at         connector.Position
	txn        connector.Transaction
	seen       map[string]bool // rows that were written up to it
}

// trial is a running test.
type trial struct {
	Way
	t      *testing.T
	random *rand.Rand
	now    state
	total  int // rows that were put
}

func (r *trial) put() {
	r.Put(r.t, dose)
	r.total += dose
}

// run simulates one process. It ends with an error, or when it has seen all rows and goesOn returns false.
func (r *trial) run(ctx context.Context, dial Dial, goesOn func() bool) (err error) {
	source, sink, now := r.Source(r.t, dial), r.Sink(r.t, dial), &r.now
	defer func() { _ = errors.Join(source.Close(), sink.Close()) }() // a killed process reports no errors
	if own := connector.SourceHooksOf(source).Own; own != nil {
		own(r.t.Name())
	}
	if err := publish(ctx, sink, now.txn); err != nil {
		return err
	}
	splits, err := source.Splits(ctx)
	if err != nil {
		return err
	}
	in, err := source.Open(ctx, splits[0], now.at)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	out, err := sink.Open(ctx, connector.WriterID{Pipeline: r.t.Name(), Sink: "sink"})
	if err != nil {
		return err
	}
	defer func() { _ = out.Close() }()
	seen := maps.Clone(now.seen)
	for {
		if len(now.seen) == r.total {
			if !goesOn() {
				return nil
			}
			r.put()
		}
		f, err := in.Next(ctx)
		if err != nil {
			return err
		}
		if f.Batch != nil {
			for i := range f.Batch.Len() {
				seen[row(f.Batch, f.Batch.Row(i))] = true
			}
			err := out.Write(f.Batch)
			f.Batch.Release()
			if err != nil {
				return err
			}
		}
		if len(seen) < r.total && r.random.IntN(2) == 0 {
			continue
		}
		next := state{checkpoint: now.checkpoint + 1, at: f.After, seen: maps.Clone(seen)}
		if keep := connector.ReaderHooksOf(in).Keep; keep != nil {
			if next.at, err = keep(f.After); err != nil {
				return err
			}
		}
		if !r.Once {
			err = out.Flush(ctx)
		} else {
			next.txn, err = out.Prepare(ctx, next.checkpoint)
		}
		if err != nil {
			return err
		}
		*now = next // it is committed
		if err := publish(ctx, sink, now.txn); err != nil {
			return err
		}
		if s, ok := source.(connector.CommitListener); ok {
			_ = s.Inform(ctx, map[string]connector.Position{splits[0].ID: now.at}) // the contract allows this call to fail
		}
	}
}

// publish retries until the process ends, as tasks do.
func publish(ctx context.Context, sink connector.Sink, txn connector.Transaction) error {
	if len(txn.Chunks) == 0 {
		return nil
	}
	for {
		err := sink.Publish(ctx, txn)
		if err == nil || errors.Is(err, connector.ErrPermanent) || errors.Is(err, connector.ErrInDoubt) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(50 * time.Millisecond):
		}
	}
}
