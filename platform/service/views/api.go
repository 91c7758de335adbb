package views

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// responseBytes is the size of rows after which a subscription starts another response.
const responseBytes = 512 << 10

func describe(v *pipelines.View) *weirv1.MaterializedView {
	out := &weirv1.MaterializedView{Name: v.Name, Pipeline: v.Pipeline.Name}
	for _, c := range v.Columns {
		out.Columns = append(out.Columns, &weirv1.QueryColumn{Name: c.Name, Type: c.Type.Plain()})
	}
	if !v.Counted {
		out.Key = v.Key
	}
	return out
}

// List lists the materialized views of a namespace.
func (s *Service) List(ctx context.Context, r *weirv1.ListViewsRequest) (*weirv1.ListViewsResponse, error) {
	all, err := s.options.List(ctx, topics.Namespace(r.GetNamespace()))
	if err != nil {
		return nil, err
	}
	out := &weirv1.ListViewsResponse{}
	for i := range all {
		out.Views = append(out.Views, describe(&all[i]))
		out.Views[i].Stale = s.Stale(ctx, &all[i])
	}
	if r.GetSizes() {
		s.addSizes(ctx, all, out.GetViews())
	}
	return out, nil
}

// Lookup returns the rows of a view that have the given keys or key prefix.
func (s *Service) Lookup(ctx context.Context, r *weirv1.LookupViewRequest) (out *weirv1.LookupViewResponse, err error) {
	rows := selectorOf(ctx, r.GetKeys(), r.GetPrefix())
	if rows.all() {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "a lookup requires at least one key"), "specify a key, read the whole view with SQL, or subscribe to the view")
	}
	memory := footprint{Reservation: admission.Reserve(ctx)} // covers the response until the request ends
	err = s.Read(WithAfter(ctx, r.GetAfter()), r.GetNamespace(), r.GetView(), func(v *Version) error {
		memory.bytes = 0
		keys, err := v.selectKeys(ctx, rows, v.Clock(s.now()), &memory)
		if err != nil {
			return err
		}
		out = &weirv1.LookupViewResponse{Checkpoint: v.Checkpoint.Checkpoint, Incomplete: s.Incomplete(ctx, &v.View), Stale: s.Stale(ctx, &v.View)}
		clock, size := v.Clock(s.now()), 0
		for _, by := range keys {
			value, err := v.Get(ctx, by, clock)
			if err != nil {
				return err
			}
			if value == nil {
				continue
			}
			object, err := v.object(by, value)
			if err != nil {
				return err
			}
			if size += len(object); size > MaxLookupBytes {
				return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "the rows exceed the limit of %d bytes per lookup", MaxLookupBytes), "request fewer keys")
			}
			if err := memory.add(ctx, admission.Copies*len(object)); err != nil {
				return err
			}
			out.Rows = append(out.Rows, object)
		}
		return nil
	})
	return out, err
}

// Subscribe streams a snapshot of a view and then its committed changes.
func (s *Service) Subscribe(ctx context.Context, r *weirv1.SubscribeViewRequest, send func(*weirv1.SubscribeViewResponse) error) error {
	return s.follow(ctx, request{r.GetNamespace(), r.GetView(), selectorOf(ctx, r.GetKeys(), r.GetPrefix()), r.GetCursor()}, func(e *event) error {
		m, size := &weirv1.SubscribeViewResponse{Cursor: SnapshotCursor}, 0
		if e.reset {
			m.Snapshot = describe(&e.view.View)
		}
		for i := range e.changes {
			for _, row := range e.changes[i].rows {
				for range row.count {
					if size >= responseBytes && row.kind != batch.UpdateAfter {
						if err := send(m); err != nil {
							return err
						}
						m, size = &weirv1.SubscribeViewResponse{Cursor: SnapshotCursor}, 0
					}
					m.Rows, m.Kinds, size = append(m.Rows, row.object), append(m.Kinds, row.kind), size+len(row.object)
				}
			}
		}
		m.Cursor, m.Consistent = e.cursor, e.cursor != SnapshotCursor
		if m.Consistent {
			m.Incomplete, m.Stale = s.Incomplete(ctx, &e.view.View), s.Stale(ctx, &e.view.View)
		}
		return send(m)
	})
}
