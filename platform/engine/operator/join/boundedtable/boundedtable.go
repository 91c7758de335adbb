// Package boundedtable is the native operator that joins a stream with a bounded table. It buffers
// rows until the table is fully read, and its output is append-only.
package boundedtable

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "lookup"

// The input indexes, which are also the state IDs: the stream rows that wait for the table, and the table's rows.
const (
	rows = iota
	table
	inputs
)

const (
	keysAtOnce = 1024 // keys whose buffered rows are released together
	waits      = 1    // the timer time of each key with buffered rows

	maxKnownBytes = 32 << 20 // the size limit of the cache of keys and their table rows
	perKnown      = 128      // the overhead of each cached item in bytes
)

// itemRead is the snapshot item that records that the table has been fully read.
const itemRead = "read"

// Config is the operator's configuration in a job graph.
type Config struct {
	RightKey []string `json:"right_key" lineage:"rightkey"`
	Keep     bool     `json:"keep,omitempty"` // keep rows without a match, padded with NULL
	// Condition refers to the stream's columns followed by the table's. It can be nil.
	Condition *expr.Node `json:"condition,omitempty"`
}

// Plan validates a configuration against the inputs and infers the output: the columns of both.
func Plan(c Config, in []native.Input, key []string) (native.Plan, error) {
	if len(in) != inputs || len(key) == 0 || len(key) != len(c.RightKey) || in[rows].Changelog {
		return native.Plan{}, native.Refuse("", "a lookup join requires an equality condition and an append-only left input")
	}
	out, err := native.JoinSchema(in[rows].Schema, in[table].Schema, c.Keep)
	if err != nil {
		return native.Plan{}, err
	}
	if c.Condition != nil {
		if _, err := expr.NewProgram(out).Add(c.Condition); err != nil {
			return native.Plan{}, native.Refuse("", "%v", err)
		}
	}
	return native.Plan{Config: c, Output: out, Key: [][]string{key, c.RightKey}, State: []jobgraph.State{
		{Name: "waiting", Kind: "list", Form: "hosted", Codec: "sql rows", Value: in[rows].Schema.String()},
		{Name: "table", Kind: "list", Form: "hosted", Codec: "sql rows", Value: in[table].Schema.String()},
	}}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(o *native.Operator, out *native.Stream) {
	out.Changelog, out.Times = false, o.Input(rows).Times
}

// Operator joins rows with the table.
type Operator struct {
	ctx       *operator.Context
	config    Config
	keyers    [inputs]*batch.Keyer
	keys      []int // columns of the table
	formats   [inputs]*packed.Format
	merger    *element.Merger
	read      bool // the table has been fully read
	out       *batch.Builder
	pair      *batch.Builder // a stream row and a table row, for the condition
	condition *expr.Program
	holds     int

	// known caches the table's rows by key. They do not change once the table is fully read.
	known      map[string][][]byte
	knownBytes int
	room       int // the limit of knownBytes

	columnar columnar
	slots    []state.Slot
	row      []byte
	cursor   state.Cursor
	selected []int32
	firings  []state.Firing
}

// New returns the operator.
func New() *Operator { return &Operator{selected: make([]int32, 0, 1), room: maxKnownBytes} }

// Open binds the configuration to the inputs.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != inputs || len(ctx.Key) != inputs || ctx.State == nil {
		return fmt.Errorf("a lookup join requires two keyed inputs, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	out, err := native.JoinSchema(ctx.Inputs[rows], ctx.Inputs[table], o.config.Keep)
	if err != nil {
		return err
	}
	o.out, o.pair = batch.NewBuilder(out), batch.NewBuilder(out)
	for i, in := range ctx.Inputs {
		if o.keyers[i], err = batch.NewKeyer(in, ctx.Key[i]); err != nil {
			return err
		}
		o.formats[i] = packed.New(in)
	}
	for _, name := range ctx.Key[table] {
		o.keys = append(o.keys, ctx.Inputs[table].Index(name))
	}
	if o.config.Condition != nil {
		o.condition = expr.NewProgram(out)
		if o.holds, err = o.condition.Add(o.config.Condition); err != nil {
			return err
		}
	}
	o.merger = element.NewMerger(inputs)
	o.read = slices.ContainsFunc(ctx.Restored, func(i snapshot.Item) bool { return i.Kind == itemRead })
	return o.openColumnar(out)
}

// Process joins rows, or buffers them until the table is fully read.
func (o *Operator) Process(input int, b *batch.Batch) error {
	if input == rows && o.read && o.condition == nil && packed.Canonical(b.Columns) {
		return o.lookUpColumns(b)
	}
	keyer := o.keyers[input]
	b, err := keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	if input == rows && o.read {
		return o.lookUp(b)
	}
	s := o.ctx.State
	o.slots = s.Resolve(state.Keys{Bytes: keyer.Keys.Bytes, Offsets: keyer.Keys.Offsets}, keyer.Hashes, o.slots[:0])
	for i, slot := range o.slots {
		row := b.Row(i)
		o.row = o.formats[input].Append(o.row[:0], b.Columns, row)
		if len(o.row) > state.MaxValueBytes {
			if err := o.ctx.Refuse(fmt.Sprintf("the row is %d bytes long, but the limit for a join is %d: select fewer columns", len(o.row), state.MaxValueBytes), b, row); err != nil {
				return err
			}
			continue
		}
		switch kind := b.Kind(row); {
		case input == rows:
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: waits})
		case o.nullKey(b, row):
			continue // null equals nothing
		case kind == batch.Delete || kind == batch.UpdateBefore:
			o.forget(slot)
			continue
		}
		if err := s.AppendEntry(slot, state.ID(input), o.row); err != nil {
			return fmt.Errorf("cannot store a lookup join row: %w", err)
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// lookUp joins rows with the fully read table.
func (o *Operator) lookUp(b *batch.Batch) error {
	keyer := o.keyers[rows]
	keys := state.Keys{Bytes: keyer.Keys.Bytes, Offsets: keyer.Keys.Offsets}
	o.slots = o.slots[:0]
	for i := range b.Len() {
		o.row = o.formats[rows].Append(o.row[:0], b.Columns, b.Row(i))
		key := keys.Bytes[keys.Offsets[i]:keys.Offsets[i+1]]
		held, met := o.known[string(key)]
		if !met {
			if len(o.slots) == 0 { // resolve all keys on the first cache miss
				o.slots = o.ctx.State.Resolve(keys, keyer.Hashes, o.slots)
			}
			if held, met = o.learn(string(key), o.slots[i]); !met {
				if err := o.join(o.slots[i], o.row); err != nil {
					return err
				}
				continue
			}
		}
		if err := o.beside(o.row, held); err != nil {
			return err
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// learn caches the table's rows for a key. It returns false if the cache is full.
func (o *Operator) learn(key string, slot state.Slot) (held [][]byte, fits bool) {
	if o.knownBytes >= o.room {
		return nil, false
	}
	o.cursor.Begin(o.ctx.State, slot, table, nil)
	for _, row, ok := o.cursor.Next(); ok; _, row, ok = o.cursor.Next() {
		held = append(held, bytes.Clone(row))
		if o.knownBytes += len(row) + perKnown; o.knownBytes >= o.room {
			return nil, false // nothing more is cached
		}
	}
	if o.known == nil {
		o.known = map[string][][]byte{}
	}
	o.known[key] = held
	o.knownBytes += len(key) + perKnown
	return held, true
}

// beside joins a row with each of the given table rows that satisfies the condition.
func (o *Operator) beside(row []byte, held [][]byte) error {
	found := false
	for _, one := range held {
		fits, err := o.fits(row, one)
		if err != nil {
			return err
		}
		if fits {
			found = true
			if err := o.append(o.out, row, one); err != nil {
				return err
			}
		}
	}
	if !found && o.config.Keep {
		return o.append(o.out, row, nil)
	}
	return nil
}

func (o *Operator) nullKey(b *batch.Batch, row int) bool {
	for _, c := range o.keys {
		if b.Columns[c].Null(row) {
			return true
		}
	}
	return false
}

// forget deletes a table row that equals o.row.
func (o *Operator) forget(slot state.Slot) {
	o.cursor.Begin(o.ctx.State, slot, table, nil)
	for key, held, ok := o.cursor.Next(); ok; key, held, ok = o.cursor.Next() {
		if bytes.Equal(held, o.row) {
			o.ctx.State.DeleteEntry(slot, table, bytes.Clone(key))
			return
		}
	}
}

// join joins a row with each matching table row.
func (o *Operator) join(slot state.Slot, row []byte) error {
	found := false
	o.cursor.Begin(o.ctx.State, slot, table, nil)
	for _, held, ok := o.cursor.Next(); ok; _, held, ok = o.cursor.Next() {
		fits, err := o.fits(row, held)
		if err != nil {
			return err
		}
		if !fits {
			continue
		}
		found = true
		if err := o.append(o.out, row, held); err != nil {
			return err
		}
	}
	if !found && o.config.Keep {
		return o.append(o.out, row, nil)
	}
	return nil
}

func (o *Operator) append(to *batch.Builder, row, held []byte) error {
	n := o.formats[rows].Len()
	if err := o.formats[rows].Read(row, to.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a lookup join row: %w", err)
	}
	if held == nil {
		for i := range o.formats[table].Len() {
			to.Column(n + i).AppendNull()
		}
	} else if err := o.formats[table].Read(held, to.Rows, n); err != nil {
		return fmt.Errorf("cannot read a row of the lookup table: %w", err)
	}
	to.EndRow(batch.NoTime)
	if to == o.out && to.Full() {
		return operator.Flush(o.ctx.Output, to)
	}
	return nil
}

func (o *Operator) fits(row, held []byte) (bool, error) {
	if o.condition == nil {
		return true, nil
	}
	if err := o.append(o.pair, row, held); err != nil {
		return false, err
	}
	b := o.pair.Finish("", 0)
	defer b.Release()
	o.condition.Load(b, o.ctx.Clock())
	var err error
	o.selected, err = o.condition.JoinFilter(o.holds, o.selected, o.ctx.Refuse)
	return len(o.selected) > 0, err
}

// Watermark forwards the minimum of both inputs. The table's final watermark marks it as fully
// read.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if input == table && !o.read {
		if w.Time != element.MaxTime {
			return nil // even if the table is idle, the watermark must not overtake the rows that wait for it
		}
		o.read = true
		if err := o.release(); err != nil {
			return err
		}
	}
	if merged, moved := o.merger.Update(input, w); moved {
		return o.ctx.Output.Watermark(merged)
	}
	return nil
}

// release joins the buffered rows.
func (o *Operator) release() error {
	s := o.ctx.State
	for {
		o.firings = s.Due(state.EventTime, waits, keysAtOnce, o.firings[:0])
		if len(o.firings) == 0 {
			return operator.Flush(o.ctx.Output, o.out)
		}
		for _, f := range o.firings {
			var waiting [][]byte
			for _, row := range s.Scan(f.Slot, rows, nil) {
				waiting = append(waiting, bytes.Clone(row))
			}
			for _, row := range waiting {
				if err := o.join(f.Slot, row); err != nil {
					return err
				}
			}
			s.Clear(f.Slot, rows)
		}
	}
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the table and the buffered rows.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	out := operator.Snapshot{Keyed: o.ctx.State.Freeze()}
	if o.read {
		out.Items = []snapshot.Item{{Kind: itemRead, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{{1}}}}
	}
	return out, nil
}

// EndOfInput does nothing, because the final watermark released all rows.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
