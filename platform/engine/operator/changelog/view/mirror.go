package view

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// MirrorKind identifies the mirror operator in job graphs.
const MirrorKind = "view_mirror"

// MirrorConfig is the mirror's configuration in a job graph.
type MirrorConfig struct{}

// PlanMirror validates the input, which must be a view source, and returns the columns of its table.
func PlanMirror(_ MirrorConfig, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) != 1 {
		return native.Plan{}, native.Refuse("", "a view synchronization operator requires exactly one input and exactly one key column")
	}
	table, err := viewsource.Table(inputs[0].Schema)
	if err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	return native.Plan{Config: MirrorConfig{}, Output: table, Key: [][]string{key}, State: []jobgraph.State{
		{Name: State, Kind: "map", Form: "hosted", Codec: "sql mirrored rows", Value: table.String()},
	}}, nil
}

// Derive implements native.Deriver.
func (MirrorConfig) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = true
}

// Mirror keeps a copy of another pipeline's view, and turns the updates of a view source into a changelog. Because it emits
// only differences to its copy, a repeated snapshot retracts and inserts exactly the rows that have changed.
//
// Its state maps each key of a bucket to:
//
//	| the snapshot that last contained the key 8 | a bag of packed rows |
type Mirror struct {
	operator.Stateless
	ctx    *operator.Context
	keyer  *batch.Keyer
	format *packed.Format
	out    *batch.Builder

	slots   []state.Slot
	value   []byte
	changes []mirrorChange
}

const snapshotBytes = viewsource.SnapshotBytes

type mirrorChange struct {
	kind  batch.Kind
	row   []byte
	count int64
}

// NewMirror returns the operator.
func NewMirror() *Mirror { return &Mirror{} }

// Open binds the operator to its input.
func (o *Mirror) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a view synchronization operator requires exactly one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	table, err := viewsource.Table(ctx.Inputs[0])
	if err != nil {
		return err
	}
	o.format, o.out = packed.New(table), batch.NewBuilder(table)
	o.keyer, err = batch.NewKeyer(ctx.Inputs[0], ctx.Key[0])
	return err
}

// Process applies updates.
func (o *Mirror) Process(_ int, b *batch.Batch) error {
	b, err := o.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	for i, slot := range o.slots {
		row := b.Row(i)
		snapshot := uint64(b.Columns[viewsource.SnapshotColumn].IntAt(row))
		if keys := &b.Columns[viewsource.KeyColumn]; keys.Null(row) {
			err = o.sweep(slot, snapshot, b.Time(row))
		} else {
			err = o.replace(slot, keys.BytesAt(row), b.Columns[viewsource.RowsColumn].BytesAt(row), snapshot, b.Time(row))
		}
		if err != nil {
			return err
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// sweep removes the keys of a bucket that a snapshot did not contain.
func (o *Mirror) sweep(slot state.Slot, snapshot uint64, time int64) error {
	var gone [][]byte
	for key, value := range o.ctx.State.Scan(slot, held, nil) {
		if len(value) < snapshotBytes || binary.BigEndian.Uint64(value) != snapshot {
			gone = append(gone, bytes.Clone(key))
		}
	}
	for _, key := range gone {
		if err := o.replace(slot, key, nil, snapshot, time); err != nil {
			return err
		}
	}
	return nil
}

// replace sets the rows of a key and emits the difference.
func (o *Mirror) replace(slot state.Slot, key, bag []byte, snapshot uint64, time int64) error {
	was, _ := o.ctx.State.GetEntry(slot, held, key)
	if err := o.emit(bytes.Clone(was[min(len(was), snapshotBytes):]), bag, time); err != nil {
		return fmt.Errorf("cannot emit a row while synchronizing a view: %w", err)
	}
	if len(bag) == 0 {
		o.ctx.State.DeleteEntry(slot, held, key)
		return nil
	}
	o.value = append(binary.BigEndian.AppendUint64(o.value[:0], snapshot), bag...)
	if len(o.value) > state.MaxValueBytes {
		return connector.InvalidConfig(fmt.Errorf("a row of the view is %d bytes long, but the limit is %d: select fewer columns", len(o.value), state.MaxValueBytes))
	}
	return o.ctx.State.PutEntry(slot, held, key, o.value)
}

func (o *Mirror) emit(before, after []byte, time int64) error {
	o.changes = o.changes[:0]
	err := (&Config{Counted: true}).Diff(before, after, func(kind batch.Kind, row []byte, count int64) error {
		o.changes = append(o.changes, mirrorChange{kind, row, count})
		return nil
	})
	if err != nil {
		return err
	}
	if c := o.changes; len(c) == 2 && c[0].kind != c[1].kind && c[0].count == 1 && c[1].count == 1 {
		c[0].kind, c[1].kind = batch.UpdateBefore, batch.UpdateAfter
	}
	for _, c := range o.changes {
		for range c.count {
			if err := o.format.Read(c.row, o.out.Rows, 0); err != nil {
				return err
			}
			if o.out.EndChange(time, c.kind); o.out.Len() >= portionRows && c.kind != batch.UpdateBefore {
				if err := operator.Flush(o.ctx.Output, o.out); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Barrier snapshots the copy.
func (o *Mirror) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}

// AddToBag returns a new bag, the mirror's format for the rows of a key, that has a packed row count more times.
func AddToBag(bag, row []byte, count int64) ([]byte, error) { return appendBag(nil, bag, row, count) }
