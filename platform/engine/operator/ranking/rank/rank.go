// Package rank is the native operator for top-N, deduplication and LIMIT with OFFSET. It emits a
// changelog, or a final result at the end of a window or of bounded input.
package rank

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "rank"

// Config is the operator's configuration in a job graph.
type Config struct {
	Order []ordering.By `json:"order,omitempty"`
	// First and Last are the selected ranks, from 1. A Last of 0 means no upper bound.
	First int64 `json:"first,omitempty"`
	Last  int64 `json:"last,omitempty"`
	// Number is the name of the row number column, or empty for none.
	Number string `json:"number,omitempty" lineage:"result"`
	// LastWins sorts the most recent row first among ties.
	LastWins bool `json:"last_wins,omitempty"`
	Changes  bool `json:"changes,omitempty"`
	// Closes is the column with the window time. The result is emitted when the window ends.
	Closes string `json:"closes,omitempty" lineage:"column"`
	// AtEnd emits the result at the end of the input.
	AtEnd bool  `json:"at_end,omitempty"`
	TTLMs int64 `json:"ttl_ms,omitempty" lineage:"tuning"`
	// ForwardsDeletes emits a retraction even if the group has no rows, because a keyed sink outlives expired or dropped state.
	ForwardsDeletes bool `json:"forwards_deletes,omitempty" lineage:"tuning"`
}

// The states.
const (
	rows state.ID = iota
	next          // the number of the next row, 8 bytes
)

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, groupKey []string) (native.Plan, error) {
	if len(inputs) != 1 || len(groupKey) == 0 {
		return native.Plan{}, native.Refuse("", "a top-N operator requires one input and a key")
	}
	c.Changes = inputs[0].Changelog
	c.First = max(c.First, 1)
	out, _, err := c.build(inputs[0].Schema)
	if err != nil {
		return native.Plan{}, err
	}
	order, _ := json.Marshal(c.Order) // plain data
	p := native.Plan{Config: c, Output: out, Key: [][]string{groupKey}}
	value := inputs[0].Schema.String() + " by " + string(order)
	p.State = []jobgraph.State{
		{Name: "rows", Kind: "map", Form: "hosted", Codec: "sql ranked rows", Value: value},
		{Name: "next", Kind: "value", Form: "framed", Codec: "number"},
	}
	if c.few() {
		p.State = []jobgraph.State{{Name: "few", Kind: "value", Form: "framed", Codec: fewRows, Value: value}}
	}
	for i := range p.State {
		if c.TTLMs > 0 {
			p.State[i].TTLMs, p.State[i].TTLOn = c.TTLMs, "write"
		}
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	out.Changelog, out.RetractionMs = !c.once() && !c.stays(), c.TTLMs
	switch {
	case c.Last == 1:
		out.Keys = o.KeyWith()
	case c.Number != "":
		out.Keys = o.KeyWith(c.Number)
	}
	switch {
	case c.Closes != "":
		out.Times = []string{c.Closes}
	case c.stays() || c.Last == 1 && !c.AtEnd: // a deduplication emits a row when it arrives
		out.Times = o.Input(0).Times
	}
}

// once reports whether results are final.
func (c *Config) once() bool { return c.Closes != "" || c.AtEnd }

// stays reports whether a selected row is never displaced, because rows are ranked by arrival.
func (c *Config) stays() bool {
	return !c.once() && !c.Changes && !c.LastWins && len(c.Order) == 0
}

func (c *Config) build(in *schema.Schema) (*schema.Schema, *ordering.Order, error) {
	order, err := ordering.New(c.Order, in)
	if err != nil {
		return nil, nil, err
	}
	out, err := native.Numbered(in, c.Number)
	return out, order, err
}

// entry is a stored row with its sort key.
type entry struct{ key, row []byte }

// entryBytes is the memory of an entry beyond its key and row.
const entryBytes = 64

// Operator ranks one input.
type Operator struct {
	ctx    *operator.Context
	config Config
	order  *ordering.Order
	keyer  *batch.Keyer
	format *packed.Format
	out    *batch.Builder
	clock  *trigger.Clock
	last   int64

	resolver *keytable.Resolver
	table    keytable.Table
	row      []byte
	key      []byte
	cursor   state.Cursor
	ties     ties
	copies   memory.Buffer  // see top
	sizes    map[string]int // of large groups, by key; see changeable

	together bool // see few
	few      few
}

// New returns the operator.
func New() *Operator { return &Operator{sizes: map[string]int{}} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a top-N operator requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	in := ctx.Inputs[0]
	out, order, err := o.config.build(in)
	if err != nil {
		return err
	}
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	o.resolver = keytable.NewResolver(o.keyer, in, ctx.Key[0])
	o.together = len(ctx.Shapes) > 0 && ctx.Shapes[0].Codec == fewRows
	o.order, o.format, o.out, o.last = order, packed.New(in), batch.NewBuilder(out), o.config.Last
	if o.last == 0 {
		o.last = math.MaxInt64
	}
	if o.config.Closes != "" {
		o.clock, err = trigger.New(ctx.Inputs, []string{o.config.Closes}, ctx.Restored)
	}
	return err
}

// Process adds rows to their groups and emits the changes within the selected ranks.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	if o.clock != nil {
		var err error
		if b, err = o.clock.Open(o.ctx, 0, b); err != nil {
			return err
		}
	}
	b, err := o.resolver.Resolve(&o.table, o.ctx.State, b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	packed.Prefetch(b.Columns, len(o.table.Slots)*int(min(o.last, batch.MaxRows)))
	group := o.group
	if o.together {
		state.Warm(o.ctx.State, o.table.Slots, rows)
		group = o.takeFew
	}
	for g, rows := range o.table.Rows(b) {
		if err := group(b, o.table.Slots[g], rows); err != nil {
			return err
		}
	}
	return o.flush()
}

// group applies the rows of one group.
func (o *Operator) group(b *batch.Batch, slot state.Slot, wanted []int32) error {
	if o.clock != nil {
		o.clock.Arm(o.ctx.State, slot, 0, b, int(wanted[0]))
	}
	var before changeable
	if !o.config.once() {
		var err error
		if before, err = o.changeable(slot, b, wanted); err != nil {
			return err
		}
	}
	number := int64(0)
	if v, ok := o.ctx.State.Get(slot, next); ok {
		number = int64(binary.LittleEndian.Uint64(v))
	}
	cut := !o.config.Changes && o.last < math.MaxInt64
	kept, worst := int64(0), []byte(nil) // how many rows are kept, and the key of the last of them
	if cut {
		kept, worst = o.trim(slot)
	}
	for _, row := range wanted {
		number++
		o.key = ordering.Numbered(o.order.Append(o.key[:0], b.Columns, int(row)), number, o.config.LastWins)
		if len(o.key) > o.ctx.MaxSortKeyBytes() {
			if err := o.ctx.Refuse(fmt.Sprintf("the sort key exceeds %d bytes: order by fewer or shorter columns", o.ctx.MaxSortKeyBytes()), b, int(row)); err != nil {
				return err
			}
			continue
		}
		if cut && kept >= o.last && bytes.Compare(o.key, worst) > 0 {
			continue // it can never be selected
		}
		o.row = o.format.Append(o.row[:0], b.Columns, int(row))
		if len(o.row) > state.MaxValueBytes {
			if err := o.ctx.Refuse(fmt.Sprintf("the row is %d bytes long, but the limit for a top-N is %d: select fewer columns", len(o.row), state.MaxValueBytes), b, int(row)); err != nil {
				return err
			}
			continue
		}
		if batch.TakesBack(b.Kind(int(row))) {
			o.retract(slot)
			continue
		}
		if err := o.ctx.State.PutEntry(slot, rows, o.key, o.row); err != nil {
			return fmt.Errorf("cannot store a top-N row: %w", err)
		}
		if !cut {
			o.indexStored(slot)
			continue
		}
		if kept++; kept-o.last >= o.last { // trimming reads all rows, so it waits until half of them can be deleted
			kept, worst = o.trim(slot)
		} else if bytes.Compare(o.key, worst) > 0 {
			worst = bytes.Clone(o.key)
		}
	}
	if kept > o.last {
		o.trim(slot)
	}
	if err := o.storeNumber(slot, number, batch.TakesBack(b.Kind(int(wanted[len(wanted)-1])))); err != nil {
		return err
	}
	if o.config.once() {
		return nil
	}
	if o.config.ForwardsDeletes && len(before.rows) == 0 {
		if err := o.forwardDelete(b, slot, wanted); err != nil {
			return err
		}
	}
	return o.emitChanges(slot, before)
}

// storeNumber stores the last row number of a group, unless a retraction has left the group empty.
func (o *Operator) storeNumber(slot state.Slot, number int64, retracted bool) error {
	if retracted {
		o.cursor.BeginLookup(o.ctx.State, slot, rows, nil)
		if _, _, hasRows := o.cursor.Next(); !hasRows {
			o.ctx.State.Clear(slot, next)
			return nil
		}
	}
	var v [8]byte
	binary.LittleEndian.PutUint64(v[:], uint64(number))
	return o.ctx.State.Put(slot, next, v[:])
}

// trim deletes the rows after the last selected rank. It returns the number of remaining rows and the key of the last.
func (o *Operator) trim(slot state.Slot) (n int64, last []byte) {
	var excess [][]byte
	o.cursor.Begin(o.ctx.State, slot, rows, nil)
	for k, _, ok := o.cursor.Next(); ok; k, _, ok = o.cursor.Next() {
		if n == o.last {
			excess = append(excess, bytes.Clone(k))
			continue
		}
		n++
		last = append(last[:0], k...)
	}
	for _, k := range excess {
		o.ctx.State.DeleteEntry(slot, rows, k)
	}
	return n, last
}

// top returns the rows after a key, or from the first for nil, up to the last selected rank.
func (o *Operator) top(slot state.Slot, after []byte) ([]entry, error) {
	var out []entry
	size := int64(0)
	o.cursor.Begin(o.ctx.State, slot, rows, after)
	for k, row, ok := o.cursor.Next(); ok && int64(len(out)) < o.last; k, row, ok = o.cursor.Next() {
		size += int64(len(k) + len(row) + entryBytes)
		if err := o.copies.Grow(o.ctx.Memory, 2*size); err != nil { // the rows before and after a batch
			return nil, err
		}
		out = append(out, entry{bytes.Clone(k), bytes.Clone(row)})
	}
	return out, nil
}

func (o *Operator) emit(row []byte, number int, kind batch.Kind) error {
	if err := o.format.Read(row, o.out.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a top-N row: %w", err)
	}
	if o.config.Number != "" {
		o.out.Column(o.format.Len()).AppendInt64(int64(number))
	}
	if o.config.once() || o.config.stays() {
		o.out.EndRow(batch.NoTime)
	} else {
		o.out.EndChange(batch.NoTime, kind)
	}
	if o.out.Full() {
		return o.flush()
	}
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// finish emits the selected rows of a group, and deletes the group.
func (o *Operator) finish(slot state.Slot) error {
	number := int64(0)
	emit := func(row []byte) error {
		if number++; number < o.config.First {
			return nil
		}
		return o.emit(row, int(number), batch.Insert)
	}
	if o.together {
		for _, e := range o.load(slot) {
			if err := emit(e.row); err != nil {
				return err
			}
		}
	} else {
		o.cursor.Begin(o.ctx.State, slot, rows, nil)
		for _, row, ok := o.cursor.Next(); ok && number < o.last; _, row, ok = o.cursor.Next() {
			if err := emit(row); err != nil {
				return err
			}
		}
		o.ctx.State.Clear(slot, next)
	}
	o.ctx.State.Clear(slot, rows)
	return nil
}

// Watermark fires the windows that are due and forwards the watermark. It forwards nothing if
// results are emitted at the end of the input, because they would be late.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if o.config.AtEnd {
		return nil
	}
	return o.clock.Advance(o.ctx, input, w, o.finish, o.flush)
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the groups.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return o.clock.Snapshot(o.ctx), nil
}

// EndOfInput emits the final result.
func (o *Operator) EndOfInput(int) error {
	if !o.config.AtEnd {
		return nil
	}
	if err := state.Each(o.ctx.State, o.ctx.Clock, o.finish); err != nil {
		return err
	}
	return o.flush()
}

// Close does nothing.
func (o *Operator) Close() error { return nil }
