package query

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// heldSource provides the rows of a view to a query's job.
type heldSource struct {
	*held
	views  *views.Service
	wanted *schema.Schema
	// nowMicros is the time of the query. Rows expire by it, because an idle pipeline takes no checkpoints.
	nowMicros int64
}

// Splits returns the only split.
func (s *heldSource) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: s.Name}}, nil
}

// Open starts reading. A query is never restored, so there is no position.
func (s *heldSource) Open(ctx context.Context, _ connector.Split, _ connector.Position) (connector.Reader, error) {
	return pushed(ctx, s.read), nil
}

// Close closes the source.
func (s *heldSource) Close() error { return nil }

// pushedReader adapts a function that pushes fetches to a connector.Reader.
type pushedReader struct {
	stop    context.CancelFunc
	fetches chan connector.Fetch // closed at the end of the rows, or by failure
	failure error                // read after fetches
	reading sync.WaitGroup
}

// pushed returns a reader of the fetches that read pushes.
func pushed(ctx context.Context, read func(ctx context.Context, give func(connector.Fetch) error) error) *pushedReader {
	ctx, stop := context.WithCancel(ctx)
	r := &pushedReader{stop: stop, fetches: make(chan connector.Fetch)}
	r.reading.Go(func() {
		defer close(r.fetches)
		r.failure = panics.Catch(func() error {
			return read(ctx, func(f connector.Fetch) error { return r.give(ctx, f) })
		})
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

var errLimitReached = errors.New("the query has reached its row limit")

// read reads the rows of the view that the query can need.
func (s *heldSource) read(ctx context.Context, give func(connector.Fetch) error) error {
	if s.manifest == nil {
		return nil
	}
	clock := max(s.manifest.Meta.TakenMicros, s.nowMicros)
	if s.index != nil {
		for _, scan := range s.index.scans {
			if err := s.readIndex(ctx, scan, clock, give); err != nil {
				return swept(err)
			}
		}
		return nil
	}
	enough := s.limit.counter(s.wanted, s.nowMicros)
	rows, err := view.NewReader(&s.Config, s.Input, s.Key, s.wanted, clock, func(b *batch.Batch) error {
		last := s.limit != nil && len(s.limit.order) == 0 && enough(b)
		if err := give(connector.Fetch{Batch: b, Bytes: 1}); err != nil || !last {
			return err
		}
		return errLimitReached
	})
	if err != nil {
		return err
	}
	err = s.entries(ctx, func(e state.Entry) error {
		err := rows.Add(&e)
		if damage := (view.DamageError{}); errors.As(err, &damage) { // reject the row without failing the query
			return give(connector.Fetch{Rejected: []connector.Rejected{{Reason: err.Error(), Position: "view " + s.Name}}})
		}
		return err
	})
	if err == nil {
		err = rows.Flush()
	}
	if errors.Is(err, errLimitReached) {
		return nil
	}
	return swept(err)
}

// entries visits the state entries of the wanted keys, or of all keys.
func (s *heldSource) entries(ctx context.Context, visit func(state.Entry) error) error {
	table, err := s.views.OpenTable(ctx, &s.View, s.manifest)
	if err != nil {
		return err
	}
	if s.keys == nil {
		return table.Range(ctx, 0, math.MaxUint64, visit)
	}
	for _, by := range s.keys {
		e, found, err := table.Get(ctx, key.Hash(by), by)
		if found {
			err = visit(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// swept distinguishes a checkpoint that was deleted during the read from other unreadable checkpoints.
func swept(err error) error {
	if !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	return problem.Hint(fmt.Errorf("the checkpoint being read was replaced by newer checkpoints, or has been lost (%s): %w", err.Error(), catalog.ErrStale), "run the query again; a query or transaction can hold its checkpoints for %s", views.MaxReadLease)
}

// Next returns the next rows.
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

// Position returns a placeholder that is valid JSON.
func (r *pushedReader) Position() connector.Position { return connector.Position("0") }

// Close stops the reader and waits for it to exit.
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
