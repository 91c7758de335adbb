// Package rowkind is the native operator for TO_CHANGELOG and FROM_CHANGELOG. It moves the kind of each row into a column,
// or out of one.
package rowkind

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
)

// Kind identifies the operator in job graphs.
const Kind = "row_kind"

// Config is the operator's configuration in a job graph. Exactly one of As and Column is set.
type Config struct {
	// As names an additional last column with +I, -U, +U or -D. The output is then append-only.
	As string `json:"as,omitempty" lineage:"result"`
	// Upserts turns a -U into a -D, unless the next row is a +U with the same values in Key.
	Upserts bool     `json:"upserts,omitempty"`
	Key     []string `json:"key,omitempty" lineage:"column"`
	// Column is the string column whose code selects the kind of each row from Kinds. The output omits it.
	Column string                `json:"column,omitempty" lineage:"column"`
	Kinds  map[string]batch.Kind `json:"kinds,omitempty"`
	// Skip drops the rows whose code is NULL or unknown. Otherwise they are row errors.
	Skip bool `json:"skip,omitempty"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "a changelog conversion requires exactly one input and does not take a key")
	}
	fields := slices.Clone(inputs[0].Schema.Fields)
	switch at := inputs[0].Schema.Index(c.Column); {
	case c.As != "":
		fields = append(fields, schema.Field{Name: c.As, Type: schema.Of(schema.Utf8)})
	case at < 0 || fields[at].Type.Kind != schema.Utf8 || inputs[0].Changelog:
		return native.Plan{}, native.Refuse("", "FROM_CHANGELOG requires an append-only input with the string column %s", c.Column)
	default:
		fields = slices.Delete(fields, at, at+1)
	}
	out, err := schema.New(fields...)
	return native.Plan{Config: c, Output: out}, err
}

// Changes reports whether the output contains other rows than inserts.
func (c Config) Changes() bool {
	for _, kind := range c.Kinds {
		if kind != batch.Insert {
			return true
		}
	}
	return false
}

// Derive implements native.Deriver.
func (c Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog, out.RetractionMs = c.Changes(), 0
}

// Operator converts the rows of one input without copying their columns.
type Operator struct {
	operator.Stateless
	ctx     *operator.Context
	config  Config
	code    int // the index of Config.Column
	columns []frame.Column
	upserts *upserts // can be nil
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	o.ctx, o.Output, o.code = ctx, ctx.Output, ctx.Inputs[0].Index(o.config.Column)
	if o.config.Upserts {
		o.upserts = newUpserts(ctx.Inputs[0], o.config.Key)
	}
	return nil
}

// Process emits a view of the batch with one column more or less.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	if o.upserts != nil {
		b = o.upserts.deleteUnreplaced(b)
	}
	v := b.View() // takes over the reference
	v.Schema, v.Hashes, v.Kinds = o.ctx.Outputs[0], nil, nil
	o.columns = append(o.columns[:0], b.Columns...)
	if o.config.As != "" {
		o.columns = append(o.columns, calc.RowKinds(&v.Schema.Fields[len(b.Columns)].Type, b, v))
	} else {
		o.columns = slices.Delete(o.columns, o.code, o.code+1)
		if err := o.decode(b, v); err != nil || v.Len() == 0 {
			v.Release()
			return err
		}
	}
	v.SetColumns(o.columns, b.Physical())
	clear(o.columns)
	return o.Output.Emit(0, v)
}

// decode selects the rows of b with a known code in its view v, and sets their kinds.
func (o *Operator) decode(b, v *batch.Batch) error {
	codes, kinds, selected := &b.Columns[o.code], v.MakeKinds(), v.Select(b.Len())[:0]
	clear(kinds)
	for i := range b.Len() {
		row, known := b.Row(i), false
		if !codes.Null(row) {
			kinds[row], known = o.config.Kinds[string(codes.BytesAt(row))]
		}
		if known {
			selected = append(selected, int32(row))
		} else if err := o.reject(b, row); err != nil {
			return err
		}
	}
	if v.Sel = selected; !o.config.Changes() {
		v.Kinds = nil
	}
	return nil
}

func (o *Operator) reject(b *batch.Batch, row int) error {
	if o.config.Skip {
		return nil
	}
	code := "NULL"
	if codes := &b.Columns[o.code]; !codes.Null(row) {
		code = fmt.Sprintf("%.60q", codes.BytesAt(row))
	}
	return o.ctx.Refuse(fmt.Sprintf("FROM_CHANGELOG: unknown operation code %s, expected one of %q", code, slices.Sorted(maps.Keys(o.config.Kinds))), b, row)
}
