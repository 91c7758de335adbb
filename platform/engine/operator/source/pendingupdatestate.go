package source

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
)

// warnPendingAfter is how long update-before rows wait before the status shows a warning, in microseconds.
const warnPendingAfter = int64(time.Minute / time.Microsecond)

// storedUpdates is pendingUpdates in a checkpoint.
type storedUpdates struct {
	Columns string          `json:"columns"`
	Rows    []pendingUpdate `json:"rows"`
	runState
}

// stored returns nil if no row waits.
func (u *pendingUpdates) stored() *storedUpdates {
	if u.open.Len() == 0 {
		return nil
	}
	s := &storedUpdates{Columns: u.out.Schema().String(), runState: u.runState}
	for e := u.open.Front(); e != nil; e = e.Next() {
		s.Rows = append(s.Rows, *e.Value.(*pendingUpdate))
	}
	return s
}

// restore loads the rows of a checkpoint. It matches columns by name, because an update can change which ones are read.
func (u *pendingUpdates) restore(s *storedUpdates) error {
	columns, err := schema.Parse(s.Columns)
	if err != nil {
		return err
	}
	format, builder := packed.NewWithSignedZero(columns), batch.NewBuilder(columns)
	for _, p := range s.Rows {
		if err := format.Read(p.Row, builder.Rows, 0); err != nil {
			return err
		}
	}
	stored := builder.Rows.Columns()
	for row := range s.Rows {
		for i, f := range u.out.Schema().Fields {
			switch from := columns.Index(f.Name); {
			case from >= 0 && columns.Fields[from].Type.String() == f.Type.String():
				u.out.Column(i).AppendFrom(&stored[from], row)
			case from < 0 && f.Type.Nullable:
				u.out.Column(i).AppendNull()
			default:
				return connector.InvalidConfig(fmt.Errorf("column %s has changed; apply the pipeline with --backfill", f.Name))
			}
		}
		u.out.EndRow(0)
	}
	b := u.out.Finish("", 0)
	defer b.Release()
	for row, p := range s.Rows {
		u.hold(p, b, row)
	}
	u.runState = s.runState
	return nil
}

// startPairing prepares a split for Config.VersionKey.
func (o *Operator) startPairing(s *split) {
	if len(o.versionKey) > 0 || s.Updates != nil {
		s.pending = newPendingUpdates(o.ctx.Outputs[Rows], o.versionKey, o.upserts)
	}
}

// pairUpdates replaces the batch of a fetch with the rows that are decided.
func (o *Operator) pairUpdates(i int, f *fetched, now int64) (err error) {
	switch s := o.splits[i]; {
	case s.pending == nil:
	case f.ended || len(o.versionKey) == 0: // an update has removed the temporal join
		b, err := s.pending.finish()
		if s.pending, s.Updates, o.traced = nil, nil, nil; b == nil {
			return err
		}
		return o.emit(i, b, now)
	case f.Batch != nil:
		read := f.Batch
		f.omitted = read.Len()
		if f.Batch, err = s.pending.pair(read); f.Batch != read {
			f.Traced = nil
		}
		if f.Batch != nil {
			f.omitted -= f.Batch.Len()
		} else {
			o.ctx.Meter.RecordsIn.Add(uint64(f.omitted))
		}
	}
	return err
}

// warnOfPendingUpdates shows a warning while update-before rows of a split keep waiting.
func (o *Operator) warnOfPendingUpdates(s *split, now int64) {
	u := s.pending
	if u == nil || u.open.Len() == 0 || now < u.warnAt {
		return
	}
	if u.warnAt != 0 {
		o.ctx.Meter.Problem.Store(&operator.Problem{Micros: now, Text: fmt.Sprintf(
			"%d update-before (-U) rows in partition %s are waiting for their +U, so their old versions remain valid; to delete a row, send -D", u.open.Len(), s.id)})
	}
	u.warnAt = now + warnPendingAfter
}
