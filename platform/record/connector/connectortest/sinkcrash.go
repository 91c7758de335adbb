package connectortest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// Dial has the signature of connector.Env.Dial.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// fuse cuts all connections after a number of requests, with or without delivering the last one. New connections then
// fail, permanently or for a time.
type fuse struct {
	left  int
	sends bool
	blown func()
	lasts time.Duration // 0 means permanent

	mu    sync.Mutex
	conns []net.Conn
	since time.Time
}

// dead reports whether all requests are blocked. The lock is held.
func (f *fuse) dead() bool { return f.left == 0 && (f.lasts == 0 || time.Since(f.since) < f.lasts) }

type fused struct {
	net.Conn
	fuse *fuse
}

// over reports whether the outage has ended.
func (f *fuse) over() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.left < 0
}

func (f *fuse) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dead() {
		return nil, errors.Join(&net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}, c.Close())
	}
	f.conns = append(f.conns, c)
	return &fused{c, f}, nil
}

func (c *fused) Write(b []byte) (int, error) {
	f := c.fuse
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dead() {
		return 0, net.ErrClosed
	}
	if f.left--; f.left != 0 { // negative if a temporary outage has ended
		return c.Conn.Write(b)
	}
	f.since = time.Now()
	if f.sends {
		_, _ = c.Conn.Write(b)
	}
	for _, c := range f.conns {
		_ = c.Close()
	}
	f.blown()
	return 0, net.ErrClosed
}

// SinkCut checks that a transaction becomes visible exactly once when the publishing process is killed before or after
// any of its requests. The function open returns a new sink that connects through dial, or normally if dial is nil.
func SinkCut(t *testing.T, open func(t *testing.T, dial Dial) connector.Sink, c SinkCase) {
	w, err := open(t, nil).Open(t.Context(), connector.WriterID{Pipeline: "cut", Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	const size = 50
	cuts, written := 0, 0
	publish := func(requests int, sends bool) (whole bool) {
		b := c.Rows(size)
		err := w.Write(b)
		b.Release()
		written += size
		txn, prepared := w.Prepare(t.Context(), uint64(written/size))
		if err := errors.Join(err, prepared); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f := &fuse{left: requests, sends: sends, blown: cancel}
		dying := open(t, f.dial)
		err = dying.Publish(ctx, txn)
		_ = dying.Close()
		if err == nil && f.left > 0 {
			return true
		}
		cuts++
		next := open(t, nil)
		if err := errors.Join(next.Publish(t.Context(), txn), next.Close()); err != nil {
			t.Fatalf("after a cut at request %d: %v", requests, err)
		}
		once(t, fmt.Sprintf("after a cut at request %d, sent: %t", requests, sends), c.Visible(t), written)
		return false
	}
	for requests := 1; ; requests++ {
		sent, dropped := publish(requests, true), publish(requests, false)
		if t.Failed() || sent && dropped {
			break
		}
	}
	if cuts < 10 {
		t.Errorf("only %d cuts: the test proves little", cuts)
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

// SinkRescaled checks that the transactions of several tasks can be published by other tasks, concurrently and
// repeatedly, as happens after rescaling. One of the transactions is much larger than the others.
func SinkRescaled(t *testing.T, c SinkCase) {
	var txns []connector.Transaction
	written := 0
	for task, rows := range []int{1000, 100_000, 1000} {
		w, err := c.Open(t).Open(t.Context(), connector.WriterID{Pipeline: "rescaled", Sink: "sink", Task: task})
		if err != nil {
			t.Fatal(err)
		}
		for left := rows; left > 0; left -= 1000 {
			b := c.Rows(1000)
			err := w.Write(b)
			b.Release()
			if err != nil {
				t.Fatal(err)
			}
			written += 1000
		}
		txn, err := w.Prepare(t.Context(), 7)
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		txns = append(txns, txn)
	}
	var tasks sync.WaitGroup
	for range 2 {
		sink := c.Open(t)
		tasks.Go(func() {
			for _, txn := range txns {
				if err := sink.Publish(t.Context(), txn); err != nil {
					t.Error(err)
				}
			}
		})
		slices.Reverse(txns[1:])
		txns = slices.Clone(txns)
	}
	tasks.Wait()
	once(t, "published by others", c.Visible(t), written)
}

// once checks that the expected number of rows is visible, without duplicates.
func once(t *testing.T, when string, got []string, want int) {
	t.Helper()
	n := len(got)
	slices.Sort(got)
	if different := len(slices.Compact(got)); n != want || different != want {
		t.Errorf("%s: %d rows are visible, %d of them different, want %d", when, n, different, want)
	}
}
