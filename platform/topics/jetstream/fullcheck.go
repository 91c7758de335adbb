package jetstream

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/store/blob"
)

// VerifyStream reads all messages of a shard's stream, and returns a *DamageError if the server cannot deliver one.
func VerifyStream(ctx context.Context, nc *nats.Conn, t Topic) error {
	t = t.Normalize()
	s, err := t.verify(ctx, nc)
	if err != nil || s.messages == 0 {
		return err
	}
	return ScanMessages(ctx, nc, t, Range{From: s.first, UntilEnd: true}, func(Message) error { return nil })
}

// VerifyArchive reads all objects of a tiered shard's archive, verifies their checksums, and returns their size.
func VerifyArchive(ctx context.Context, nc *nats.Conn, t Topic) (bytes int64, err error) {
	dir, name := t.Normalize().committedRoot()
	watch := t.Normalize().watch(nc)
	if watch == nil {
		return 0, errNoArchiveStore
	}
	if _, err := watch.store.Newest(ctx, dir); err != nil { // any object that cannot be listed stops the archiver
		return 0, err
	}
	for name != "" {
		a, err := watch.store.Open(ctx, dir, name)
		if bytes = 0; err == nil {
			err = a.Export(ctx, func(_ context.Context, _ string, content []byte) error {
				bytes += int64(len(content))
				return nil
			})
		}
		if !errors.Is(err, blob.ErrNotFound) {
			return bytes, err
		}
		newest, listErr := watch.store.Newest(ctx, dir)
		if listErr != nil || newest <= name {
			return bytes, err
		}
		name = newest // it has replaced the object
	}
	return 0, nil
}
