package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/store/state"
)

// smallFile accepts a limited number of bytes, counting every byte ever written.
type smallFile struct {
	io.Writer
	room *atomic.Int64
}

func (f smallFile) Write(b []byte) (int, error) {
	if f.room.Add(-int64(len(b))) < 0 {
		return 0, fmt.Errorf("write: %w", syscall.ENOSPC)
	}
	return f.Writer.Write(b)
}

// fillUntilFailure simulates a task that writes more than the disk can hold, and returns the error with which it fails.
func fillUntilFailure(t *testing.T, b *Backend, perBarrier int) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case state.Failure:
			err = r.Err
		default:
			panic(r)
		}
	}()
	value := bytes.Repeat([]byte("v"), 1000)
	for n, end := 0, time.Now().Add(time.Minute); time.Now().Before(end); n++ {
		batch, hashes := state.Keys{Offsets: []int32{0}}, []uint64(nil)
		for i := range 100 {
			key := fmt.Sprint(n, "-", i)
			batch.Bytes = append(batch.Bytes, key...)
			batch.Offsets = append(batch.Offsets, int32(len(batch.Bytes)))
			hashes = append(hashes, xxhash.Sum64String(key))
		}
		b.Advance(int64(n))
		for _, s := range b.Resolve(batch, hashes, nil) {
			if err := b.Put(s, 0, value); err != nil {
				t.Fatal(err)
			}
		}
		if n%perBarrier == 0 {
			b.Freeze().Release()
		}
	}
	t.Error("after a minute nothing has failed")
	return nil
}

func TestAFullDiskFailsTheTaskOnceWithItsReason(t *testing.T) {
	for name, perBarrier := range map[string]int{"by large files": 1000, "by small generations": 1} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			s, err := OpenStore(StoreOptions{Dir: filepath.Join(t.TempDir(), "state"), MemoryBytes: MinMemoryBytes, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			room := &atomic.Int64{}
			room.Store(20 << 20)
			s.wrapWriter = func(w io.Writer) io.Writer { return smallFile{w, room} }
			options := state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}}
			b := open(t, s, options)
			if err := fillUntilFailure(t, b, perBarrier); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free disk space") {
				t.Errorf("the task ends with: %v", err)
			}
			began := time.Now()
			_ = b.Close()
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("closing took %s", took)
			}
			room.Store(1 << 40)
			b = open(t, s, options)
			slots := b.Resolve(state.Keys{Bytes: []byte("k"), Offsets: []int32{0, 1}}, []uint64{1}, nil)
			if err := b.Put(slots[0], 0, []byte("x")); err != nil {
				t.Error(err)
			}
			b.Freeze().Release()
			if err := errors.Join(b.Close(), s.Close()); err != nil {
				t.Errorf("with room again: %v", err)
			}
			if n := strings.Count(log.String(), "\n"); n > 1 {
				t.Errorf("%d lines of log:\n%.2000s", n, log.String())
			}
		})
	}
}
