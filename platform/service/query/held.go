package query

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// heldSource gives the rows of a view to a query's job.
type heldSource struct {
	*held
	blobs  blob.Store
	wanted *schema.Schema
	// nowMicros is the time of the query. Rows expire by it, because an idle pipeline takes no checkpoints.
	nowMicros int64
}

// Splits gives the only one.
func (s *heldSource) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: s.Name}}, nil
}

// Open begins to read. A query is never restored, so there is no position.
func (s *heldSource) Open(ctx context.Context, _ connector.Split, _ connector.Position) (connector.Reader, error) {
	return pushed(ctx, s.read), nil
}

// Close ends the source.
func (s *heldSource) Close() error { return nil }

// pushedReader reads what somebody gives of his own accord.
type pushedReader struct {
	stop    context.CancelFunc
	fetches chan connector.Fetch // closed at the end of the rows, or by failure
	failure error                // read after fetches
	reading sync.WaitGroup
}

// pushed makes a reader of what a function gives.
func pushed(ctx context.Context, read func(ctx context.Context, give func(connector.Fetch) error) error) *pushedReader {
	ctx, stop := context.WithCancel(ctx)
	r := &pushedReader{stop: stop, fetches: make(chan connector.Fetch)}
	r.reading.Go(func() {
		defer close(r.fetches)
		r.failure = read(ctx, func(f connector.Fetch) error { return r.give(ctx, f) })
	})
	return r
}

func (r *pushedReader) give(ctx context.Context, f connector.Fetch) error {
	f.After = r.Position()
	select {
	case r.fetches <- f:
		return nil
	case <-ctx.Done():
		if f.Batch != nil {
			f.Batch.Release()
		}
		return ctx.Err()
	}
}

// read goes through the operator's state.
func (s *heldSource) read(ctx context.Context, give func(connector.Fetch) error) error {
	if s.manifest == nil {
		return nil
	}
	groups := snapshot.AllGroups()
	first, last := groups.Hashes()
	if s.only != nil {
		first = key.Hash(s.only)
		last = first
		group := uint16(first >> (64 - snapshot.GroupBits))
		groups = snapshot.Groups{First: group, Last: group}
	}
	rows, err := view.NewReader(&s.Config, s.Input, s.Key, s.wanted, max(s.manifest.Meta.TakenMicros, s.nowMicros), func(b *batch.Batch) error {
		return give(connector.Fetch{Batch: b, Bytes: 1})
	})
	if err != nil {
		return err
	}
	files, err := snapshot.OpenReader(ctx, s.blobs, s.manifest, s.Operator, groups)
	if err != nil {
		return swept(err)
	}
	err = files.Range(ctx, first, last, func(e state.Entry) error {
		if s.only != nil && !bytes.Equal(e.Key, s.only) {
			return nil
		}
		err := rows.Add(&e)
		if damage := (view.DamageError{}); errors.As(err, &damage) { // one row, and not the query
			return give(connector.Fetch{Rejected: []connector.Rejected{{Reason: err.Error(), Position: "view " + s.Name}}})
		}
		return err
	})
	if err != nil {
		return swept(err)
	}
	return rows.Flush()
}

// swept tells a checkpoint that was given up while it was read from others that cannot be read.
func swept(err error) error {
	if !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	return problem.Hint(fmt.Errorf("the checkpoint being read was replaced by newer checkpoints: %w", catalog.ErrStale), "run the query again; for long-running queries, increase checkpoint.retain in the pipeline")
}

// Next gives what was read.
func (r *pushedReader) Next(ctx context.Context) (connector.Fetch, error) {
	select {
	case f, more := <-r.fetches:
		switch {
		case more:
			return f, nil
		case r.failure != nil:
			return f, r.failure
		}
		return f, io.EOF
	case <-ctx.Done():
		return connector.Fetch{}, ctx.Err()
	}
}

// Position is JSON, as any is, and says nothing.
func (r *pushedReader) Position() connector.Position { return connector.Position("0") }

// Close stops reading and waits for it.
func (r *pushedReader) Close() error {
	r.stop()
	for f := range r.fetches {
		if f.Batch != nil {
			f.Batch.Release()
		}
	}
	r.reading.Wait()
	return nil
}
