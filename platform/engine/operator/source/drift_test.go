package source

import (
	"context"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

const drifting = `{"event_time":"at","max_drift_ms":10,"idle_ms":100}`

// polls advances time with one poll per second, and counts the emitted rows.
func (r *rig) polls(seconds int) int {
	r.t.Helper()
	before := len(r.rows)
	for range seconds {
		r.clock += 1_000_000
		for {
			more, err := r.op.Poll()
			if err != nil {
				r.t.Fatal(err)
			}
			if !more {
				break
			}
		}
	}
	return len(r.rows) - before
}

func (r *rig) awaitQueue(split, n int) {
	r.t.Helper()
	s := r.op.splits[split]
	for deadline := time.Now().Add(time.Minute); s.queued.Load() < int64(n); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("%d rows wait in split %d", s.queued.Load(), split)
		}
	}
}

func TestOneFarFutureRecordDoesNotHoldItsSplitBack(t *testing.T) {
	s := newScript(2)
	r := openRig(t, s, drifting, nil)
	s.put(0, rows(1_000, 1, 1000*hour, 2))
	s.put(1, rows(1_000, 10))
	r.until("both", func() bool { return len(r.rows) == 3 })
	s.put(0, rows(2_000, 3))
	r.until("what follows it", func() bool { return len(r.rows) == 4 })

	// If the record is alone in its batch, it waits, but not indefinitely.
	s.put(0, rows(1000*hour, 4))
	s.put(0, rows(3_000, 5))
	r.awaitQueue(0, 2)
	for i := range int64(59) { // the other split keeps advancing
		s.put(1, rows(2_000+i, 11+i))
		r.awaitQueue(1, 1)
		if n := r.polls(1); n != 1 {
			t.Fatalf("%d rows came after %d s: %v", n, i+1, r.rows)
		}
	}
	if n := r.polls(2); n != 2 {
		t.Errorf("%d rows came after a minute: %v", n, r.rows)
	}
}

func TestAStalledSplitHoldsTheOthersForAtMostAMinute(t *testing.T) {
	s := newScript(2)
	r := openRig(t, s, drifting, nil)
	s.put(0, rows(1_000, 1))
	s.put(1, rows(1_000, 10))
	r.until("both", func() bool { return len(r.rows) == 2 })
	s.put(0, rows(hour, 2))
	r.until("the split that is ahead", func() bool { return len(r.rows) == 3 })
	for i := range int64(10) {
		s.put(0, rows((2+i)*hour, 3+i))
	}
	r.awaitQueue(0, 10)
	if n := r.polls(55); n != 0 {
		t.Fatalf("%d rows came while they should wait", n)
	}
	if n := r.polls(6); n != 10 {
		t.Errorf("%d rows came after a minute, want all 10", n)
	}
	// The split advances again, so the others wait for it again.
	s.put(1, rows(2_000, 11))
	r.until("the slow one", func() bool { return r.rows[len(r.rows)-1] == 11 })
	s.put(0, rows(20*hour, 20))
	r.awaitQueue(0, 1)
	if n := r.polls(30); n != 0 {
		t.Errorf("%d rows came although the slowest moves", n)
	}
}

// waiting is a script whose readers report their backlog.
type waiting struct{ *script }

func (w waiting) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := w.script.Open(ctx, split, after)
	return waitingReader{r}, err
}

type waitingReader struct{ connector.Reader }

func (r waitingReader) Hooks() connector.ReaderHooks {
	return connector.ReaderHooks{Waiting: r.Waiting}
}

func (waitingReader) Waiting(context.Context) (uint64, error) { return 1000, nil }

func TestHeldRecordsCountAsLag(t *testing.T) {
	s := newScript(2)
	r := &rig{t: t, source: s, lagEvery: time.Millisecond}
	r.open(waiting{s}, drifting, nil)
	s.put(0, rows(1_000, 1))
	s.put(1, rows(1_000, 10))
	r.until("both", func() bool { return len(r.rows) == 2 })
	s.put(0, rows(hour, 2))
	r.until("the split that is ahead", func() bool { return len(r.rows) == 3 })
	lag := func() uint64 {
		if err := r.op.Timers(r.clock); err != nil {
			t.Fatal(err)
		}
		return r.ctx.Meter.LagRecords.Load()
	}
	if n := lag(); n != 0 {
		t.Errorf("a lag of %d with nothing there", n)
	}
	for i := range int64(3) {
		s.put(0, rows(2*hour, i, 2*hour, i))
	}
	r.awaitQueue(0, 6)
	if n := lag(); n != 6 {
		t.Errorf("a lag of %d, want the 6 rows that were read ahead", n)
	}
	for range maxQueued { // the queue overflows, so the reader is asked for its backlog
		s.put(0, rows(2*hour, 4))
	}
	want := uint64(1000 + 6 + maxQueued)
	for deadline := time.Now().Add(time.Minute); lag() < 1000; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("a lag of %d, want about %d", lag(), want)
		}
	}
	if n := lag(); n > want {
		t.Errorf("a lag of %d, want at most %d", n, want)
	}
}
