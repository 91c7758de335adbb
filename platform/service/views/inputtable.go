package views

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// inputTable is a view as one source of a dependent reads it.
type inputTable struct {
	index   int
	view    string
	columns *schema.Schema
	key     []string
	bound   *cursor // nil if the table is not held

	owner      *catalog.Pipeline
	at         cursor
	version    *Version // the view at that cursor; nil before the first transaction
	projection *projection
}

func newInputTable(index int, r *weirv1.FollowViewRequest) (*inputTable, error) {
	columns, err := schema.Parse(r.GetColumns())
	if err != nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot follow view %s: %w", r.GetView(), err)
	}
	t := &inputTable{index: index, view: r.GetView(), columns: columns, key: r.GetKey(), at: decodeCursor(r.GetCursor()), projection: &projection{}}
	if r.Bound != nil {
		t.bound = new(decodeCursor(r.GetBound()))
	}
	return t, nil
}

// cursorAt returns the table's cursor at a checkpoint. With expire, the clock of a view with a TTL advances to now.
func (t *inputTable) cursorAt(c *checkpoint, expire bool, now int64) cursor {
	d := c.views[t.view]
	out := cursor{Pipeline: c.pipeline.UID, Definition: d.id, Checkpoint: c.pipeline.Job.Last, Stamp: c.stamps[t.view]}
	if d.TTLMs > 0 {
		if out.Clock = t.at.Clock; expire || d.id != t.at.Definition {
			out.Clock = max(out.Clock, now, c.manifest.Meta.TakenMicros)
		}
	}
	return out
}

// move adds the changes up to a cursor to a transaction, or a snapshot if the previous rows are no longer readable.
func (t *inputTable) move(ctx context.Context, s *Service, out *transaction, c *checkpoint, next cursor) (err error) {
	d, previous := c.views[t.view], t.version
	if t.projection.definition != d {
		if t.projection, err = newProjection(d, t.columns, t.key); err != nil {
			return err
		}
	}
	if previous == nil {
		if old := s.checkpointAt(ctx, input{t.view, t.at}, c); old != nil {
			defer s.leases.hold(ctx, []*catalog.Pipeline{old.pipeline})()
			previous, _ = s.openAt(ctx, d, old.pipeline, old.manifest, nil) // without it, a snapshot follows
		}
	}
	if t.version, err = s.openAt(ctx, d, c.pipeline, c.manifest, previous); err != nil {
		return err
	}
	from, to := moment{previous, t.at.Clock}, moment{t.version, next.Clock}
	if t.at = next; previous != nil {
		defer previous.table.Evict(to.table)
	}
	if previous != nil && previous.id == d.id {
		err := compare(ctx, from, to, func(_ uint64, by, before, after []byte) error {
			if bytes.Equal(before, after) && (before == nil) == (after == nil) {
				return out.keepAlive()
			}
			return t.add(out, by, after)
		})
		if !errors.Is(err, blob.ErrNotFound) {
			return err
		}
	}
	return t.snapshot(ctx, out, to)
}

func (t *inputTable) snapshot(ctx context.Context, out *transaction, at moment) error {
	part := out.part(t.index)
	part.Snapshot, part.Entries = true, nil
	return at.table.Range(ctx, 0, math.MaxUint64, func(e state.Entry) error {
		if expired(&e, at.clock) {
			return out.keepAlive()
		}
		if e.Value == nil {
			e.Value = []byte{} // the key contains all columns
		}
		return t.add(out, e.Key, e.Value)
	})
}

func (t *inputTable) add(out *transaction, by, value []byte) error {
	rows, err := t.projection.bag(&change{key: by, value: value})
	if err != nil {
		return err
	}
	return out.add(t.index, &weirv1.ViewEntry{Key: bytes.Clone(by), Rows: rows})
}

// transaction splits the changes of a dependent into responses.
type transaction struct {
	send      func(*weirv1.FollowViewResponse) error
	tables    int
	stayAwake bool

	parts     []*weirv1.FollowViewResponse
	bytes     int
	sent      time.Time
	sentAwake bool
}

func (t *transaction) part(table int) *weirv1.FollowViewResponse {
	for len(t.parts) < t.tables {
		t.parts = append(t.parts, &weirv1.FollowViewResponse{})
	}
	return t.parts[table]
}

func (t *transaction) add(table int, e *weirv1.ViewEntry) error {
	part := t.part(table)
	part.Entries = append(part.Entries, e)
	if t.bytes += overheadBytes + len(e.GetKey()) + len(e.GetRows()); t.bytes < responseBytes {
		return nil
	}
	return t.flush(&weirv1.FollowViewResponse{})
}

// keepAlive sends a part of the transaction if the stream has been silent for too long.
func (t *transaction) keepAlive() error {
	if time.Since(t.sent) < heartbeatInterval {
		return nil
	}
	t.part(0)
	return t.flush(&weirv1.FollowViewResponse{})
}

func (t *transaction) commit(cursors []cursor, pastBound bool) error {
	for i, c := range cursors {
		text, err := json.Marshal(c)
		if err != nil {
			return err
		}
		t.part(i).Cursor, t.part(i).Consistent = string(text), true
	}
	return t.flush(&weirv1.FollowViewResponse{Consistent: true, PastBound: pastBound})
}

// heartbeat sends an empty response between two transactions if one is due.
func (t *transaction) heartbeat() error {
	if time.Since(t.sent) < heartbeatInterval && t.sentAwake == t.stayAwake {
		return nil
	}
	return t.flush(&weirv1.FollowViewResponse{Consistent: true})
}

func (t *transaction) flush(m *weirv1.FollowViewResponse) error {
	m.Tables, m.StayAwake = t.parts, t.stayAwake
	t.parts, t.bytes, t.sent, t.sentAwake = nil, 0, time.Now(), t.stayAwake
	return t.send(m)
}
