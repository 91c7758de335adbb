// Package mirrorkeys is the native operator before a mirror's sink that cannot query its destination. It stores the keys of
// each table, and reduces the events to upserts and deletes by key. Package mirrortarget describes its output.
//
// The state has one key per table, whose paged collections contain the keys of the rows. A sweep therefore reads only its
// own table. Unchanged rows of a snapshot are not filtered out, because the destination may have lost or rejected them.
package mirrorkeys

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "mirror_keys"

// Config is the operator's configuration in a job graph.
type Config struct {
	// DeleteDropped is set if dropping a table deletes its rows.
	DeleteDropped bool `json:"delete_dropped,omitempty" lineage:"tuning"`
}

// The states of a table.
const (
	header     state.ID = iota // the JSON of table
	liveKeys                   // key → the generation in which it last occurred
	deleteLog                  // time (8 bytes, big-endian) and key → nextCheckpoint; see replayDeletes
	duplicates                 // digest of a row without a key → the number of such rows
)

// Plan checks the input. The key only makes the runtime provide state, because the operator runs as one task.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || !inputs[0].Schema.Equal(mirror.Events) {
		return native.Plan{}, native.Refuse("", "the only input must be the source of a mirror, and must have a key")
	}
	return native.Plan{Config: c, Output: mirror.Events, Key: [][]string{key}, State: []jobgraph.State{
		{Name: "table", Kind: "value", Form: "framed", Codec: "mirror table"},
		{Name: "keys", Kind: "map", Form: "hosted", Codec: "mirror keys"},
		{Name: "deletes", Kind: "map", Form: "hosted", Codec: "mirror deletes"},
		{Name: "duplicates", Kind: "map", Form: "hosted", Codec: "mirror duplicates"},
	}}, nil
}

// Derive implements native.Deriver. The output is append-only and has no key.
func (Config) Derive(*native.Operator, *native.Stream) {}

// Operator stores the keys of a mirror's tables.
type Operator struct {
	operator.Stateless
	ctx     *operator.Context
	config  Config
	opened  int64
	isStale func(table string) bool
	decoder mirror.Decoder
	out     *mirror.Encoder
	tables  map[string]*table // caches the headers
	// nextCheckpoint is the first checkpoint that can contain the current output, as a varint.
	nextCheckpoint []byte

	time       int64 // of the batch
	slots      []state.Slot
	key, entry []byte
}

// New returns the operator.
func New() *Operator { return &Operator{out: mirror.NewEncoder(), tables: map[string]*table{}} }

// WatchStaleTables is called by the sink before any event is processed.
func (o *Operator) WatchStaleTables(isStale func(table string) bool) { o.isStale = isStale }

// Open implements operator.Operator.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output, o.opened = ctx, ctx.Output, ctx.Clock()
	o.nextCheckpoint = binary.AppendUvarint(nil, ctx.RestoredFrom+1)
	if ctx.State == nil || ctx.Parallelism > 1 {
		return fmt.Errorf("the keys of a mirror require keyed state and one task, got %d tasks", ctx.Parallelism)
	}
	return native.Decode(ctx.Config, &o.config)
}

// Process implements operator.Operator.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if b.Len() > 0 {
		o.time = b.Time(b.Row(b.Len() - 1))
	}
	if err := o.decoder.Each(b, func(e mirror.Event) error {
		if err := o.apply(e); err != nil {
			return fmt.Errorf("mirror table %s: %w", e.Table.Name, err)
		}
		return nil
	}); err != nil {
		return err
	}
	return operator.Flush(o.Output, o.out.Builder)
}

func (o *Operator) apply(e mirror.Event) error {
	t, err := o.load(e.Table.Name)
	if err != nil || t == nil && e.Action == mirror.Drop {
		return err
	}
	if t == nil || e.Action == mirror.Mark {
		if t, err = o.mark(t, e.Table); err != nil {
			return err
		}
	}
	switch keyed := len(t.Source.Key) > 0; {
	case e.Action == mirror.Change && keyed:
		return o.change(t, e.Rows)
	case e.Action == mirror.Change:
		return o.changeKeyless(t, e.Rows)
	case e.Action == mirror.Keep && keyed:
		return o.keep(t, e.Rows)
	case e.Action == mirror.Sweep && keyed:
		return o.deleteExcept(t, t.generation)
	case e.Action == mirror.Truncate, e.Action == mirror.Drop && o.config.DeleteDropped:
		return o.truncate(t)
	case e.Action == mirror.Drop:
		delete(o.tables, t.Source.Name)
		return o.emit(mirror.Drop, t, nil)
	}
	return nil
}

// mark starts a snapshot. previous is nil for a new table.
func (o *Operator) mark(previous *table, definition *mirror.Table) (*table, error) {
	t := &table{Source: definition, MarkedAt: o.ctx.Clock()}
	if previous != nil {
		t.Generation = previous.Generation + 1
	}
	err := t.init()
	if err == nil && previous != nil && !t.continuesKeys(previous) {
		err = o.retireKeys(previous)
	}
	if err != nil {
		return nil, err
	}
	stored, err := json.Marshal(t)
	if err == nil {
		err = o.ctx.State.Put(o.slot(definition.Name), header, stored)
	}
	if err != nil {
		return nil, err
	}
	o.tables[definition.Name] = t
	return t, o.replayDeletes(t)
}

// retireKeys deletes all rows by a key that the table's next definition no longer has. No resync can repeat these deletes.
func (o *Operator) retireKeys(t *table) error {
	err := o.replayDeletes(t)
	if err == nil {
		err = o.emit(mirror.Truncate, t, nil)
	}
	if err == nil {
		err = o.truncate(t)
	}
	if err != nil {
		return err
	}
	slot, deleted := o.slot(t.Source.Name), false
	for range o.ctx.State.Scan(slot, deleteLog, nil) {
		deleted = true
		break
	}
	if o.ctx.State.Clear(slot, deleteLog); !deleted {
		return nil
	}
	next, _ := binary.Uvarint(o.nextCheckpoint)
	return o.out.Append(mirror.Event{Action: mirror.Expire, Table: t.keyed, Checkpoint: next}, o.time)
}

// load returns a table, or nil if it has had no events.
func (o *Operator) load(name string) (*table, error) {
	if t := o.tables[name]; t != nil {
		return t, nil
	}
	stored, found := o.ctx.State.Get(o.slot(name), header)
	if !found {
		return nil, nil
	}
	t := &table{}
	if json.Unmarshal(stored, t) != nil || t.Source == nil {
		return nil, state.ErrDamaged
	}
	o.tables[name] = t
	return t, t.init()
}

func (o *Operator) slot(table string) state.Slot {
	k := key.AppendBytes(nil, table, key.Last)
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: k, Offsets: []int32{0, int32(len(k))}}, []uint64{key.Hash(k)}, o.slots[:0])
	return o.slots[0]
}

func (o *Operator) emit(action mirror.Action, t *table, rows *batch.Batch) error {
	return o.out.Append(mirror.Event{Action: action, Table: t.keyed, Rows: rows}, o.time)
}

// Barrier snapshots the keys.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	o.nextCheckpoint = binary.AppendUvarint(nil, b.ID+1)
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}
