// Package unnest is the native operator that emits one row per element of a list or map column.
package unnest

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// Kind identifies the operator in job graphs.
const Kind = "unnest"

// Config is the operator's configuration in a job graph.
type Config struct {
	Column string `json:"column" lineage:"collection"`
	// As lists the names of the new columns: the element or its fields, or the key and value of a map.
	As []string `json:"as" lineage:"result"`
	// Number is the name of the ordinality column, which counts from 1, or empty for none.
	Number string `json:"number,omitempty" lineage:"result"`
	// Keep emits a row that has no elements once, with NULL in the new columns.
	Keep bool `json:"keep,omitempty"`
	// Counted is set if the column is a multiset, which maps each element to its count.
	Counted bool `json:"counted,omitempty"`
	// Discard leaves Column NULL or empty in the output, because no later operator reads it.
	Discard bool `json:"discard,omitempty" lineage:"tuning"`
	// Where filters the unnested rows. With Keep, a row with no matching element is treated like a row without
	// elements.
	Where *expr.Node `json:"where,omitempty"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "UNNEST requires one input and does not take a key")
	}
	out, _, err := c.build(inputs[0].Schema)
	return native.Plan{Config: c, Output: out}, err
}

func (c *Config) build(in *schema.Schema) (*schema.Schema, int, error) {
	at := in.Index(c.Column)
	if at < 0 || in.Fields[at].Type.Kind != schema.List && in.Fields[at].Type.Kind != schema.Map {
		return nil, 0, native.Refuse("", "ARRAY or MAP column %s not found", c.Column)
	}
	t := &in.Fields[at].Type
	parts := []schema.Type{*t.Child(0)}
	switch {
	case t.Kind == schema.Map && c.Counted:
		parts = []schema.Type{*t.Key}
	case t.Kind == schema.Map:
		parts = []schema.Type{*t.Key, *t.Elem}
	case t.Elem.Kind == schema.Struct:
		parts = nil
		for _, f := range t.Elem.Fields {
			f.Type.Nullable = f.Type.Nullable || t.Elem.Nullable
			parts = append(parts, f.Type)
		}
	}
	if len(parts) != len(c.As) {
		return nil, 0, native.Refuse("", "%d column names were specified, but there are %d fields in %s", len(c.As), len(parts), c.Column)
	}
	fields := append([]schema.Field{}, in.Fields...)
	for i, p := range parts {
		p.Nullable = p.Nullable || c.Keep
		fields = append(fields, schema.Field{Name: c.As[i], Type: p})
	}
	if c.Number != "" {
		fields = append(fields, schema.Field{Name: c.Number, Type: schema.Type{Kind: schema.Int32, Nullable: c.Keep}})
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, 0, native.Refuse("", "invalid output columns: %v", err)
	}
	return out, at, nil
}

// Operator expands lists and maps.
type Operator struct {
	operator.Stateless
	ctx    *operator.Context
	config Config
	at     int
	out    *batch.Builder

	chosen  *expr.Program // nil if there is no condition
	matches []int32
	fitting *batch.Builder
	of      []int // the input row of each row of out, if there is a condition
	settled int   // input rows whose elements have all been tested
	found   bool  // an element of the next row satisfies the condition
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	out, at, err := o.config.build(ctx.Inputs[0])
	if err != nil {
		return err
	}
	o.at, o.out = at, batch.NewBuilder(out)
	if o.config.Where == nil {
		return nil
	}
	o.fitting, o.chosen = batch.NewBuilder(out), expr.NewProgram(out)
	_, err = o.chosen.Add(o.config.Where)
	return err
}

// Process emits one row per element.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if o.chosen != nil {
		return o.choose(b)
	}
	c := &b.Columns[o.at]
	for i := range b.Len() {
		row := b.Row(i)
		from, to := 0, 0
		if !c.Null(row) {
			from, to = c.Span(row)
		}
		for at := from; at < to; at++ {
			for range o.times(c, at) {
				if err := o.add(b, row, at, at-from+1); err != nil {
					return err
				}
			}
		}
		if from == to && o.config.Keep {
			if err := o.add(b, row, -1, 0); err != nil {
				return err
			}
		}
	}
	return o.flush()
}

// choose emits the elements for which the condition is true.
func (o *Operator) choose(b *batch.Batch) error {
	c := &b.Columns[o.at]
	o.of, o.settled, o.found = o.of[:0], 0, false
	for i := range b.Len() {
		row := b.Row(i)
		if c.Null(row) {
			continue
		}
		first, to := c.Span(row)
		for at := first; at < to; at++ {
			for range o.times(c, at) {
				o.append(b, row, at, at-first+1)
				if o.of = append(o.of, i); !o.out.Full() {
					continue
				}
				if err := o.pass(b); err != nil {
					return err
				}
			}
		}
	}
	if err := o.pass(b); err != nil {
		return err
	}
	if err := o.settle(b, b.Len()); err != nil {
		return err
	}
	return operator.Flush(o.ctx.Output, o.fitting)
}

// pass tests the pending elements, and keeps those that satisfy the condition.
func (o *Operator) pass(b *batch.Batch) error {
	all := o.out.Finish("", 0)
	defer all.Release()
	o.chosen.Load(all, time.Now().UnixMicro())
	var err error
	if o.matches, err = o.chosen.JoinFilter(0, o.matches, o.ctx.Refuse); err != nil {
		return err
	}
	for _, at := range o.matches {
		i := o.of[at]
		if err := o.settle(b, i); err != nil {
			return err
		}
		o.found = true
		if err := o.keep(all, int(at), b, i); err != nil {
			return err
		}
	}
	o.of = o.of[:0]
	return nil
}

// settle finishes the rows before the given one. An outer join keeps those without a matching element.
func (o *Operator) settle(b *batch.Batch, before int) error {
	for ; o.settled < before; o.settled, o.found = o.settled+1, false {
		if o.found || !o.config.Keep {
			continue
		}
		o.append(b, b.Row(o.settled), -1, 0)
		none := o.out.Finish("", 0)
		err := o.keep(none, 0, b, o.settled)
		none.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

// keep adds a row that was derived from row i of b to the output.
func (o *Operator) keep(made *batch.Batch, row int, b *batch.Batch, i int) error {
	for n := range made.Columns {
		o.fitting.Column(n).AppendFrom(&made.Columns[n], row)
	}
	if o.fitting.EndLike(b, b.Row(i)); o.fitting.Full() {
		return operator.Flush(o.ctx.Output, o.fitting)
	}
	return nil
}

func (o *Operator) times(c *frame.Column, at int) int64 {
	if !o.config.Counted {
		return 1
	}
	return c.Children[0].Children[1].IntAt(at)
}

// add emits a row with element `at`, or without an element if at is -1.
func (o *Operator) add(b *batch.Batch, row, at, number int) error {
	o.append(b, row, at, number)
	if o.out.Full() {
		return o.flush()
	}
	return nil
}

func (o *Operator) append(b *batch.Batch, row, at, number int) {
	for c := range b.Columns {
		if c == o.at && o.config.Discard {
			o.out.Column(c).AppendNull()
		} else {
			o.out.Column(c).AppendFrom(&b.Columns[c], row)
		}
	}
	elements, n := &b.Columns[o.at].Children[0], len(b.Columns)
	whole := elements.Type.Kind != schema.Struct || len(elements.Children) == 0
	for i := range o.config.As {
		out := o.out.Column(n + i)
		switch {
		case at < 0 || elements.Null(at):
			out.AppendNull()
		case whole:
			out.AppendFrom(elements, at)
		default:
			out.AppendFrom(&elements.Children[i], at)
		}
	}
	if o.config.Number != "" {
		if out := o.out.Column(n + len(o.config.As)); at < 0 {
			out.AppendNull()
		} else {
			out.AppendInt32(int32(number))
		}
	}
	o.out.EndLike(b, row)
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}
