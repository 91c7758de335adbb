// Package calc is the native operator that evaluates projections and a filter. Unchanged columns
// are passed through without copying.
package calc

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// Kind identifies the operator in job graphs.
const Kind = "calc"

// Column is one column of the output.
type Column struct {
	Name  string     `json:"name"`
	Value *expr.Node `json:"value"`
}

// Config is the operator's configuration in a job graph.
type Config struct {
	Columns []Column   `json:"columns"`
	Where   *expr.Node `json:"where,omitempty"` // nil keeps all rows
	// KindColumn, if set, names an additional last column with the row kind. The output is then append-only.
	KindColumn string `json:"kind_column,omitempty"`
	// Guard, if set, checks the calls that are not strict.
	Guard Guard `json:"guard,omitempty" lineage:"tuning"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "a calc operator requires exactly one input and does not take a key")
	}
	return c.Plan(inputs[0], nil)
}

// Calculation returns c. The configurations that embed a Config inherit the method.
func (c Config) Calculation() Config { return c }

// Projection implements native.Projector.
func (c Config) Projection(*schema.Schema) native.Projection {
	p := native.Projection{Where: c.Where, Flattens: c.KindColumn != "", Columns: make([]native.ProjectedColumn, len(c.Columns))}
	for i, column := range c.Columns {
		p.Columns[i] = native.ProjectedColumn{Name: column.Name, Value: column.Value}
	}
	return p
}

// Plan validates a configuration whose expressions call UDFs, and infers the output.
func (c *Config) Plan(in native.Input, callees Callees) (native.Plan, error) {
	out, err := c.output()
	if err != nil {
		return native.Plan{}, err
	}
	if _, err := compile(c, in.Schema, out, callees); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	return native.Plan{Config: *c, Output: out}, nil
}

// Callees resolves the UDFs that expressions call. It is nil if there are none.
type Callees func(*expr.Node) (expr.Callee, error)

func (c *Config) output() (*schema.Schema, error) {
	fields := make([]schema.Field, len(c.Columns))
	for i, col := range c.Columns {
		t, err := col.Value.Type.Columns()
		if err != nil {
			return nil, native.Refuse("add an explicit CAST", "column %s: %v", col.Name, err)
		}
		fields[i] = schema.Field{Name: col.Name, Type: t}
	}
	if c.KindColumn != "" {
		fields = append(fields, schema.Field{Name: c.KindColumn, Type: schema.Of(schema.Utf8)})
	}
	s, err := schema.New(fields...)
	if err != nil {
		return nil, native.Refuse("rename it with AS", "invalid output columns: %v", err)
	}
	return s, nil
}

// compiled is a configuration that is ready to run.
type compiled struct {
	program *expr.Program
	where   int   // -1 if there is none
	values  []int // by column: its expression, or -1
	passed  []int // by column: the input column that it passes through

	watermark *trigger.Watermark // set by Open
}

func compile(c *Config, in, out *schema.Schema, callees Callees) (*compiled, error) {
	k := &compiled{program: expr.NewProgram(in), where: -1}
	k.program.Callees, k.program.Watermark = callees, k.currentWatermark
	var err error
	if c.Where != nil {
		if k.where, err = k.program.Add(c.Guard.apply(c.Where)); err != nil {
			return nil, err
		}
	}
	for i, col := range c.Columns {
		value, passed := -1, -1
		if col.Value.Op == expr.OpColumn {
			if at := in.Index(col.Value.Name); at >= 0 && in.Fields[at].Type.Equal(&out.Fields[i].Type) {
				passed = at
			}
		}
		if passed < 0 {
			if value, err = k.program.Add(c.Guard.apply(col.Value)); err != nil {
				return nil, fmt.Errorf("column %s: %w", col.Name, err)
			}
		}
		k.values, k.passed = append(k.values, value), append(k.passed, passed)
	}
	return k, nil
}

// Operator evaluates expressions over one input.
type Operator struct {
	operator.Stateless
	*compiled
	Callees Callees // set before Open
	ctx     *operator.Context
	out     *schema.Schema
	columns []frame.Column
	lenient *compiled // the expressions without FailOnOverflow; nil if that is not set
	// sliceRows is how many rows are evaluated at a time; 0 means whole batches.
	sliceRows int

	checkpointsWatermark bool
}

var _ operator.Successor = (*Operator)(nil)

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 {
		return fmt.Errorf("a calc operator requires exactly one input, got %d", len(ctx.Inputs))
	}
	var err error
	if o.out, err = c.output(); err != nil {
		return err
	}
	if o.compiled, err = compile(&c, ctx.Inputs[0], o.out, o.Callees); err != nil {
		return err
	}
	if o.lenient = nil; c.Guard == FailOnOverflow {
		c.Guard = ""
		if o.lenient, err = compile(&c, ctx.Inputs[0], o.out, o.Callees); err != nil {
			return err
		}
	}
	o.checkpointsWatermark = c.ReadsWatermark()
	o.watermark, err = trigger.NewWatermark(1, ctx.Restored)
	return err
}

// Follows implements operator.Successor. The operator has no keyed state.
func (o *Operator) Follows(before operator.Operator, _ json.RawMessage) error {
	if _, ok := before.(*Operator); !ok {
		return fmt.Errorf("the previous operator has the unexpected type %T", before)
	}
	return nil
}

// Succeed implements operator.Successor.
func (o *Operator) Succeed(before operator.Operator) {
	if previous, ok := before.(*Operator); ok {
		o.watermark = previous.watermark
	}
}

// process emits a view of the batch with the computed columns, unless their size exceeds limit.
func (o *Operator) process(b *batch.Batch, limit int) error {
	v := b.View() // takes over the reference
	p := o.program
	vectors := make([]*expr.Vector, 0, 32)
	err := p.Bounded(limit, o.ctx.Memory, func() {
		p.Load(b, o.ctx.Clock())
		if o.where >= 0 {
			v.Sel = p.Filter(o.where, v.Select(b.Physical())[:0])
			p.Narrow(v.Sel)
		}
		for _, i := range o.values {
			var vector *expr.Vector
			if i >= 0 && v.Len() > 0 {
				vector = p.Value(i)
				p.RejectNestedNulls(i, vector)
				p.Output(vector)
			}
			vectors = append(vectors, vector)
		}
	})
	if err == nil {
		err = p.Broken()
	}
	if err == nil {
		err = o.refuse(b, v)
	}
	if err != nil {
		v.Release()
		return err
	}
	if v.Len() == 0 {
		v.Release()
		return nil
	}
	o.columns = o.columns[:0]
	for i, vector := range vectors {
		if vector == nil {
			o.columns = append(o.columns, b.Columns[o.passed[i]])
			continue
		}
		o.columns = append(o.columns, vector.Column(&o.out.Fields[i].Type, b.Physical(), v.Sel, v))
	}
	if last := len(o.columns); last < len(o.out.Fields) { // see Config.KindColumn
		o.columns, v.Kinds = append(o.columns, RowKinds(&o.out.Fields[last].Type, b, v)), nil
	}
	v.Schema, v.Hashes = o.out, nil // the hashed columns may have been dropped
	v.SetColumns(o.columns, b.Physical())
	clear(o.columns)
	return o.ctx.Output.Emit(0, v)
}

// refuse rejects the rows for which an expression failed.
func (o *Operator) refuse(b, v *batch.Batch) error {
	failed := o.program.Failed()
	if len(failed) == 0 {
		return nil
	}
	if err := o.checkGuard(b, failed); err != nil {
		return err
	}
	reasons := make(map[int32]string, len(failed))
	for _, f := range failed {
		reasons[f.Row] = f.Text
	}
	// A row that failed in the condition is no longer in the selection, so check all input rows in order.
	for i := range b.Len() {
		row := int32(b.Row(i))
		if text, ok := reasons[row]; ok {
			if err := o.ctx.Refuse(text, b, int(row)); err != nil {
				return err
			}
		}
	}
	kept := make([]int32, 0, v.Len())
	for i := range v.Len() {
		if row := int32(v.Row(i)); reasons[row] == "" {
			kept = append(kept, row)
		}
	}
	copy(v.Select(len(kept)), kept)
	return nil
}
