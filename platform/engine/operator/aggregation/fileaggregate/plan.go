// Package fileaggregate plans the aggregate operator of pipeline files, which runs as a GROUP BY with running totals.
package fileaggregate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
)

// Kind is the operator's name in pipeline files.
const Kind = "aggregate"

// MaxAggregates is the maximum number of aggregates per operator.
const MaxAggregates = (state.MaxStates - 1) / 2

// avgScale is the minimum number of fractional digits in the mean of a decimal.
const avgScale = 6

// The functions.
const (
	Count = "count"
	Sum   = "sum"
	Min   = "min"
	Max   = "max"
	Avg   = "avg"
)

// Aggregate is one column of the output. Count without a column counts rows.
type Aggregate struct {
	Fn     string `json:"fn"`
	Column string `json:"column,omitempty"`
	As     string `json:"as"`
}

// Emit selects the form of the output.
type Emit string

// Updates emits the value after each change as an insert, which has zero counts and nulls after the last row of a key was
// retracted. Changelog emits -U and +U, +I for the first row of a key, and -D when its last row is retracted.
const (
	Updates   Emit = "updates"
	Changelog Emit = "changelog"
)

// Per selects how often the output is emitted. PerBatch emits fewer rows, which vary between runs but end in the same values.
type Per string

// The values of Per.
const (
	PerRow   Per = "row"
	PerBatch Per = "batch"
)

// Config is the operator's configuration in a pipeline file.
type Config struct {
	Aggregates []Aggregate `json:"aggregates"`
	Emit       Emit        `json:"emit,omitempty"`
	Per        Per         `json:"per,omitempty"`
	// Retracting is set by the planner if the input is a changelog.
	Retracting bool `json:"retracting,omitempty"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	switch {
	case len(inputs) != 1:
		return native.Plan{}, native.Refuse("specify exactly one input", "an aggregate operator requires exactly one input, got %d", len(inputs))
	case len(key) == 0:
		return native.Plan{}, native.Refuse("add a 'key' field to the operator, as in 'key: [column, …]'", "an aggregate operator requires a key")
	}
	c.Retracting = inputs[0].Changelog
	if err := c.complete(); err != nil {
		return native.Plan{}, err
	}
	out, err := c.output(inputs[0].Schema, key)
	return native.Plan{Config: c, Output: out, Key: [][]string{key}}, err
}

// Translate implements native.Translator.
func (c Config) Translate(_ []native.Input, out *schema.Schema) (string, any, error) {
	to := groupagg.Config{Running: &groupagg.Running{PerRow: c.Per == PerRow, Appends: c.Emit == Updates}}
	results := out.Fields[len(out.Fields)-len(c.Aggregates):]
	for i, a := range c.Aggregates {
		t, err := sqltype.FromColumn(results[i].Type)
		if err != nil {
			return "", nil, err
		}
		to.Calls = append(to.Calls, aggfunc.Call{Fn: strings.ToUpper(a.Fn), Column: a.Column, Type: t, As: a.As, Precise: a.Fn == Avg, Strict: true})
	}
	return groupagg.Kind, to, nil
}

func (c *Config) complete() error {
	if c.Emit == "" {
		c.Emit = Updates
	}
	if c.Per == "" {
		c.Per = PerRow
	}
	switch {
	case c.Emit != Updates && c.Emit != Changelog:
		return native.Refuse("set 'emit' to 'updates' or 'changelog'", "invalid value %q for the 'emit' field", c.Emit)
	case c.Per != PerRow && c.Per != PerBatch:
		return native.Refuse("use 'row' or 'batch'", "invalid value %q for the 'per' field", c.Per)
	case len(c.Aggregates) == 0:
		return native.Refuse("add an aggregate, as in 'aggregates: [{fn: count, as: n}]'", "at least one aggregate is required")
	case len(c.Aggregates) > MaxAggregates:
		return native.Refuse("split the operator in two", "too many aggregates: %d (the limit is %d)", len(c.Aggregates), MaxAggregates)
	}
	return nil
}

// output returns the key columns, followed by the results.
func (c *Config) output(in *schema.Schema, key []string) (*schema.Schema, error) {
	var fields []schema.Field
	for _, k := range key {
		i := in.Index(k)
		switch {
		case i < 0:
			return nil, native.Refuse(columnsOf(in), "key column %q not found in the input", k)
		case !in.Fields[i].Type.Kind.Keyable():
			return nil, native.Refuse("use a column of a scalar type", "column %s has type %s, which cannot be used as a key", k, in.Fields[i].Type)
		}
		fields = append(fields, in.Fields[i])
	}
	for _, a := range c.Aggregates {
		if a.As == "" {
			return nil, native.Refuse("add as: NAME", "aggregate %s requires a name", a.text())
		}
		t, err := c.resultType(a, in)
		if err != nil {
			return nil, err
		}
		fields = append(fields, schema.Field{Name: a.As, Type: t})
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, native.Refuse("rename the column with the 'as' field", "invalid output schema: %v", err)
	}
	return out, nil
}

func (a *Aggregate) text() string { return fmt.Sprintf("%s(%s)", a.Fn, a.Column) }

func columnsOf(s *schema.Schema) string {
	return "the available columns are " + strings.Join(s.Names(), ", ")
}

func (c *Config) resultType(a Aggregate, in *schema.Schema) (t schema.Type, err error) {
	at := in.Index(a.Column)
	switch {
	case a.Fn == Count && (a.Column == "" || at >= 0):
		return schema.Of(schema.Int64), nil
	case at < 0:
		return t, native.Refuse(columnsOf(in), "%s: column %q not found in the input", a.text(), a.Column)
	case !slices.Contains([]string{Sum, Avg, Min, Max}, a.Fn):
		return t, native.Refuse("use count, sum, min, max or avg", "unknown aggregate function %q", a.Fn)
	}
	switch t = in.Fields[at].Type; {
	case a.Fn == Min || a.Fn == Max:
		if t.Kind == schema.Bool || t.Kind.Nested() {
			return t, native.Refuse("'min' and 'max' accept numbers, strings, bytes and timestamps", "%s: unsupported column type %s", a.text(), t)
		}
	case a.Fn == Sum && t.Kind.Integer():
		t = schema.Of(schema.Int64)
	case a.Fn == Sum && t.Kind == schema.Decimal:
		t = schema.DecimalOf(schema.MaxPrecision, t.Scale)
	case t.Kind == schema.Decimal:
		t = schema.DecimalOf(schema.MaxPrecision, max(t.Scale, avgScale))
	case t.Kind.Integer() || t.Kind == schema.Float32 || t.Kind == schema.Float64:
		t = schema.Of(schema.Float64)
	default:
		return t, native.Refuse("sum and avg accept integers, floats and decimals; cast the column upstream", "%s: unsupported column type %s", a.text(), t)
	}
	t.Nullable = in.Fields[at].Type.Nullable || c.Retracting && c.Emit == Updates // only updates show a key without rows
	return t, nil
}
