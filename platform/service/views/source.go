package views

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// FollowEntries is Subscribe for the view connector: it streams the current rows of each changed key, packed with the
// request's columns. It fails with catalog.ErrInvalid if the view does not fit them, also after a backfill.
func (s *Service) FollowEntries(ctx context.Context, r *weirv1.FollowViewRequest, send func(*weirv1.FollowViewResponse) error) error {
	if len(r.GetTables()) > 0 {
		return s.followAligned(ctx, r, send)
	}
	if _, _, err := parseCursor(r.GetCursor()); err != nil { // an aligned source has written it
		r.Cursor = ""
	}
	table, err := schema.Parse(r.GetColumns())
	if err != nil {
		return problem.Refuse(catalog.ErrInvalid, "cannot follow view %s: %w", r.GetView(), err)
	}
	p := &projection{}
	return s.follow(ctx, request{r.GetNamespace(), r.GetView(), selector{}, r.GetCursor()}, func(e *event) error {
		if p.definition != e.view.definition {
			if p, err = newProjection(e.view.definition, table, r.GetKey()); err != nil {
				return err
			}
		}
		m, size := &weirv1.FollowViewResponse{Snapshot: e.reset, Cursor: SnapshotCursor}, 0
		for i := range e.changes {
			if size >= responseBytes {
				if err := send(m); err != nil {
					return err
				}
				m, size = &weirv1.FollowViewResponse{Cursor: SnapshotCursor}, 0
			}
			c := &e.changes[i]
			bag, err := p.bag(c)
			if err != nil {
				return err
			}
			m.Entries, size = append(m.Entries, &weirv1.ViewEntry{Key: c.key, Rows: bag}), size+len(c.key)+len(bag)
		}
		m.Cursor, m.Consistent = e.cursor, e.cursor != SnapshotCursor
		return send(m)
	})
}

// projection packs the rows of a view with the columns of a table.
type projection struct {
	*definition
	table     *schema.Schema
	format    *packed.Format
	positions []int // of the table's columns in Input
	columns   []frame.Column
	row       []byte
}

func newProjection(d *definition, table *schema.Schema, key []string) (*projection, error) {
	switch {
	case len(key) == 0:
	case d.Counted:
		return nil, problem.Refuse(catalog.ErrInvalid, "view %s has no unique key: remove the table's primary key", d.Name)
	case !slices.Equal(key, d.Key):
		return nil, problem.Refuse(catalog.ErrInvalid, "view %s has the key (%s), but the table's primary key is (%s)", d.Name, strings.Join(d.Key, ", "), strings.Join(key, ", "))
	}
	p := &projection{definition: d, table: table, format: packed.New(table), columns: make([]frame.Column, table.Len())}
	for _, f := range table.Fields {
		i, position := slices.IndexFunc(d.Columns, func(c view.Column) bool { return c.Name == f.Name }), d.Input.Index(f.Name)
		if i < 0 || position < 0 {
			return nil, problem.Refuse(catalog.ErrInvalid, "column %s not found in view %s", f.Name, d.Name)
		}
		if stored := d.Input.Fields[position].Type; !view.SameValues(&stored, &f.Type) {
			return nil, problem.Refuse(catalog.ErrInvalid, "column %s of view %s is of type %s; declare the table's column with the same type", f.Name, d.Name, d.Columns[i].Type)
		}
		p.positions = append(p.positions, position)
	}
	return p, nil
}

// bag returns the rows that a key has after a change.
func (p *projection) bag(c *change) (bag []byte, err error) {
	err = p.Diff(nil, c.value, func(_ batch.Kind, rest []byte, count int64) error {
		null := ""
		err := p.WithColumns(c.key, rest, func(decoded []frame.Column) {
			for i, position := range p.positions {
				if p.columns[i] = decoded[position]; p.columns[i].Null(0) && !p.table.Fields[i].Type.Nullable {
					null = p.table.Fields[i].Name
				}
			}
			p.row = p.format.Append(p.row[:0], p.columns, 0)
		})
		switch {
		case err != nil:
			return err
		case null != "":
			return problem.Refuse(catalog.ErrInvalid, "column %s of view %s contains NULL: remove NOT NULL or the primary key from the table", null, p.Name)
		}
		bag, err = view.AddToBag(bag, p.row, count)
		return err
	})
	return bag, err
}
