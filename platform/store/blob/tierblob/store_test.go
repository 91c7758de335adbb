package tierblob_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
)

// memoryLog fails every write with err, if it is set.
type memoryLog struct {
	tierblob.Log
	objects map[string][]byte
	err     error
	writes  int
}

func (l *memoryLog) Prepare(context.Context) error {
	l.writes++
	return l.err
}

func (l *memoryLog) Append(ctx context.Context, name string, data []byte) error {
	if err := l.Prepare(ctx); err != nil {
		return err
	}
	l.objects[name] = data
	return nil
}

func (l *memoryLog) Read(_ context.Context, name string) ([]byte, error) {
	if data, ok := l.objects[name]; ok {
		return data, nil
	}
	return nil, blob.ErrNotFound
}

func TestTheNameSelectsTheStore(t *testing.T) {
	ctx, bucket, log := t.Context(), memblob.New(memblob.Options{}), &memoryLog{objects: map[string][]byte{}}
	writer, reader := tierblob.New(bucket, log), tierblob.New(bucket, log)
	for _, name := range []string{"p/a", blob.LogName("p/a")} {
		if _, err := blob.ReadRange(ctx, reader, name, 0, -1); !errors.Is(err, blob.ErrNotFound) {
			t.Errorf("a read of %s before its write returned %v", name, err)
		}
		if _, err := blob.PutBytes(ctx, writer, name, []byte("0123456789")); err != nil {
			t.Fatal(err)
		}
		if _, err := bucket.Stat(ctx, name); (err != nil) != blob.InLog(name) {
			t.Errorf("%s in the bucket: %v", name, err)
		}
		for length, want := range map[int64]string{2: "34", -1: "3456789"} {
			if got, err := blob.ReadRange(ctx, reader, name, 3, length); err != nil || string(got) != want {
				t.Errorf("%s contains %q, want %q: %v", name, got, want, err)
			}
		}
	}
}

func TestALogThatFailedIsNotUsedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, log := t.Context(), &memoryLog{objects: map[string][]byte{}}
		s := tierblob.New(memblob.New(memblob.Options{}), log)
		if s.Available() || s.Prepare(ctx) != nil || !s.Available() {
			t.Fatal("the log must be available only after Prepare")
		}
		log.err = blob.ErrFull
		_, first := blob.PutBytes(ctx, s, "a.log", nil)
		log.err, log.writes = nil, 0
		_, second := blob.PutBytes(ctx, s, "b.log", nil)
		if !errors.Is(first, blob.ErrFull) || !errors.Is(second, blob.ErrFull) || s.Prepare(ctx) == nil || s.Available() || log.writes > 0 {
			t.Fatalf("after a failure: %v, %v, %d writes, available: %t", first, second, log.writes, s.Available())
		}
		<-time.After(tierblob.RetryAfter)
		if err := s.Prepare(ctx); err != nil || !s.Available() || s.Err() != nil {
			t.Errorf("the log did not recover: %v, %v", err, s.Err())
		}
	})
}
