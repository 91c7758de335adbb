package controller_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// brokenManifests fails every write of a manifest with err, or blocks it until it is canceled if err is nil.
type brokenManifests struct {
	blob.Store
	err    error
	writes atomic.Int64
}

func (s *brokenManifests) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	if !strings.Contains(name, "manifest-") {
		return s.Store.Put(ctx, name, r)
	}
	s.writes.Add(1)
	if s.err != nil {
		return blob.Info{}, s.err
	}
	<-ctx.Done()
	return blob.Info{}, ctx.Err()
}

func TestAShutdownIsNotReportedAsABlockedCheckpoint(t *testing.T) {
	for _, failure := range []error{nil, errors.New("the bucket is full")} {
		store := &brokenManifests{Store: inMemory(), err: failure}
		open(t, runtimetest.NewWorld(1, 10), store, func(t *testing.T, h *house) {
			h.until(h.apply(nil), "the first manifest", func(catalog.Job) bool { return store.writes.Load() > 0 })
			synctest.Wait() // the controller has handled the result of the write
			h.stop()
			h.tasks.Wait()
			if blocked := strings.Contains(h.log.String(), "is blocked"); blocked != (failure != nil) {
				t.Errorf("with the write error %v, the log is:\n%s", failure, h.log)
			}
		})
	}
}
