package checkpointlog_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/checkpointlog"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually retries an operation whose timeout can expire on a loaded machine.
func eventually(t *testing.T, do func() error) {
	t.Helper()
	err := do()
	for deadline := time.Now().Add(2 * time.Minute); err != nil && time.Now().Before(deadline); err = do() {
		backoff.Sleep(t.Context(), 50*time.Millisecond)
	}
	check(t, err)
}

func embedded(t *testing.T) *nats.Conn {
	t.Helper()
	s, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	check(t, err)
	t.Cleanup(s.Close)
	conn, err := s.Connect("test")
	check(t, err)
	t.Cleanup(conn.Close)
	return conn
}

func open(t *testing.T, conn *nats.Conn, cluster string, strict bool) *checkpointlog.Log {
	t.Helper()
	l, err := checkpointlog.New(checkpointlog.Options{Conn: conn, Disk: embednats.NewDisk(conn), Cluster: func() string { return cluster }, Strict: strict, MaxBytes: 8 << 20})
	check(t, err)
	return l
}

func random(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(data) // it never fails
	return data
}

func TestObjectsAreReadListedAndDeleted(t *testing.T) {
	for name, connect := range map[string]func(*testing.T) *nats.Conn{"embedded": embedded, "cluster": func(t *testing.T) *nats.Conn { return natstest.Cluster(t) }} {
		t.Run(name, func(t *testing.T) {
			ctx, conn := t.Context(), connect(t)
			l, other := open(t, conn, "a", false), open(t, conn, "b", false)
			if _, err := l.Read(ctx, "p/absent.log"); !errors.Is(err, blob.ErrNotFound) {
				t.Errorf("a read without a stream returned %v", err)
			}
			eventually(t, func() error { return errors.Join(l.Prepare(ctx), other.Prepare(ctx)) })
			var names []string
			for i, size := range []int{0, 1, 512 << 10, 512<<10 + 1} {
				names = append(names, fmt.Sprintf("p/%d/w..1.v28.log", i))
				eventually(t, func() error { return l.Append(ctx, names[i], random(size)) })
				if got, err := l.Read(ctx, names[i]); err != nil || !bytes.Equal(got, random(size)) {
					t.Errorf("read %d of %d bytes: %v", len(got), size, err)
				}
			}
			check(t, l.Delete(ctx, []string{names[3], "p/absent.log"}))
			if _, err := l.Read(ctx, names[3]); !errors.Is(err, blob.ErrNotFound) {
				t.Errorf("a read of a deleted object returned %v", err)
			}
			got, err := l.Names(ctx)
			if slices.Sort(got); err != nil || !slices.Equal(got, names[:3]) {
				t.Errorf("the log contains %v, want %v: %v", got, names[:3], err)
			}
			if got, err := other.Names(ctx); err != nil || len(got) > 0 {
				t.Errorf("the log of another cluster contains %v: %v", got, err)
			}
			if name == "cluster" && open(t, conn, "a", true).Prepare(ctx) == nil {
				t.Error("strict durability accepts a server that does not confirm syncs")
			}
		})
	}
}

func TestAFullLogRejectsAppendsAndEvictsNothing(t *testing.T) {
	ctx, conn := t.Context(), embedded(t)
	l := open(t, conn, "a", false)
	eventually(t, func() error { return l.Prepare(ctx) })
	eventually(t, func() error { return l.Append(ctx, "first.log", random(10)) })
	eventually(t, func() error {
		var rejected *jetstream.APIError
		if err := l.Append(ctx, "large.log", random(blob.MaxLogBytes)); !errors.As(err, &rejected) {
			return errors.Join(errors.New("the append was not rejected"), err)
		}
		return nil
	})
	// The read downloads the whole log, which can time out on a busy machine.
	_, err := l.Read(ctx, "large.log")
	for retries := 20; errors.Is(err, context.DeadlineExceeded) && retries > 0; retries-- {
		_, err = l.Read(ctx, "large.log")
	}
	if !errors.Is(err, blob.ErrNotFound) {
		t.Errorf("a read of an incomplete object returned %v", err)
	}
	if err := l.Prepare(ctx); !errors.Is(err, blob.ErrFull) {
		t.Errorf("Prepare of a full log returned %v", err)
	}
	if got, err := l.Read(ctx, "first.log"); err != nil || !bytes.Equal(got, random(10)) {
		t.Errorf("the oldest object is %v: %v", got, err)
	}
	check(t, l.Delete(ctx, []string{"large.log"}))
	eventually(t, func() error { return l.Prepare(ctx) })

	js, err := jetstream.New(conn)
	check(t, err)
	stream, err := js.Stream(ctx, l.Stream())
	check(t, err)
	config := stream.CachedInfo().Config
	config.MaxAge = time.Hour
	_, err = js.UpdateStream(ctx, config)
	check(t, err)
	if l.Prepare(ctx) == nil {
		t.Error("Prepare accepts a stream whose messages expire")
	}
}
