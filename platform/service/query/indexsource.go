package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/state"
)

// chooseIndex lets a query's job read a view from an index, and adds a note about it.
func (t *tables) chooseIndex(h *held, ready []*views.Index) {
	if h.keys != nil {
		return
	}
	var order []ordering.By
	if h.limit != nil {
		order = h.limit.order
	}
	if h.index = newIndexPlanner(h.Input).choose(ready, h.conditions, order); h.index != nil {
		t.notes = append(t.notes, h.index.note(h.Name))
		return
	}
	for _, x := range h.Indexes {
		if !slices.ContainsFunc(ready, func(r *views.Index) bool { return r.Name == x.Name }) {
			t.notes = append(t.notes, fmt.Sprintf("index %s of %s is not built yet", x.Name, h.Name))
		}
	}
}

// explainIndexes adds the notes of chooseIndex for a query that does not run, and therefore holds no checkpoint.
func (t *tables) explainIndexes() {
	for _, i := range t.views.used {
		h := t.views.held[t.views.known[i].Name]
		if h == nil || len(h.Indexes) == 0 {
			continue
		}
		err := t.views.service.options.Views.Read(t.ctx, t.namespace, h.Name, func(v *views.Version) error {
			if v.Pipeline.Current.Graph == h.Pipeline.Current.Graph {
				t.chooseIndex(h, v.ReadyIndexes)
			}
			return nil
		})
		if err != nil {
			t.notes = append(t.notes, err.Error())
		}
	}
}

// readIndex reads the rows of one scan, up to the query's limit.
func (s *heldSource) readIndex(ctx context.Context, scan views.IndexScan, clock int64, give func(connector.Fetch) error) error {
	count, enough, buffered := s.limit.counter(s.wanted, s.nowMicros), false, int64(0)
	rows, err := view.NewReader(&s.Config, s.Input, s.Key, s.wanted, clock, func(b *batch.Batch) error {
		enough, buffered = enough || count(b), 0
		return give(connector.Fetch{Batch: b, Bytes: 1})
	})
	if err != nil {
		return err
	}
	if s.limit != nil {
		portion := s.limit.rows // it grows, because a filter can reject most rows
		scan.Enough = func() (_ bool, err error) {
			if buffered >= portion {
				portion, err = 2*portion, rows.Flush()
			}
			return enough, err
		}
	}
	err = s.index.index.Scan(ctx, scan, clock, func(by, value []byte) error {
		buffered++
		return rows.Add(&state.Entry{State: view.State, Key: by, Value: value})
	})
	if err != nil {
		return err
	}
	return rows.Flush()
}
