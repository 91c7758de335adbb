package embednats

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// lengthsInterval is how long a message can lack blockfile.LengthSums if no plain client waits for its acknowledgement.
const lengthsInterval = 5 * time.Second

// lengthRecorder extends the sums of the blocks that have changed.
type lengthRecorder struct {
	guard   *storeGuard
	streams map[server.StreamStore]recordedStream
}

type recordedStream struct {
	sequence, messages uint64
	block              uint64 // the newest one
}

// run makes a last pass when ctx ends.
func (l *lengthRecorder) run(ctx context.Context) {
	for more := true; more; {
		more = backoff.Sleep(ctx, lengthsInterval)
		if err := l.step(ctx); errors.Is(err, errors.ErrUnsupported) {
			l.guard.log.log.Warn("the file system has no extended attributes, so not every changed byte in the messages of plain NATS clients is detected; use ext4 or XFS")
			return
		}
	}
}

func (l *lengthRecorder) step(ctx context.Context) error {
	stores, _ := filestore.Streams(l.guard.launcher.get().GlobalAccount()) // adaptBlockSizes reports an error
	seen := make(map[server.StreamStore]recordedStream, len(stores))
	var state server.StreamState
	for name, store := range stores {
		before := l.streams[store]
		store.FastState(&state)
		if seen[store] = before; store.Type() != server.FileStorage || before.sequence == state.LastSeq && before.messages == state.Msgs {
			continue
		}
		if state.NumDeleted > 0 { // NATS may have compacted any block
			before.block = 0
		}
		newest, err := storecheck.Stream(l.guard.dir, name).RecordLengths(ctx, before.block)
		if errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		if err == nil { // otherwise, the next step retries
			seen[store] = recordedStream{state.LastSeq, state.Msgs, newest}
		}
	}
	l.streams = seen
	return nil
}
