package stateedit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// valueColumn is the column that contains a whole value, instead of one of its fields.
const valueColumn = "value"

// encoder returns the stored form of the value in a row of the query.
type encoder func(values []json.RawMessage) ([]byte, error)

// appendObject appends the values at the given indexes as a JSON object.
func appendObject(dst []byte, columns []string, at []int, values []json.RawMessage) []byte {
	dst = append(dst, '{')
	for n, i := range at {
		if n > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(jsonformat.AppendString(dst, []byte(columns[i])), ':'), values[i]...)
	}
	return append(dst, '}')
}

// projection converts the query's columns that a schema names to the schema's types.
type projection struct {
	schema  *schema.Schema
	columns []string
	at      []int
	decoder format.Decoder
	builder *batch.Builder
	object  []byte
}

func newProjection(s *schema.Schema, columns []string) (p *projection, err error) {
	p = &projection{schema: s, columns: columns, builder: batch.NewBuilder(s)}
	for _, f := range s.Fields {
		i := slices.Index(columns, f.Name)
		if i < 0 {
			return nil, fmt.Errorf("the query does not return column %s", f.Name)
		}
		p.at = append(p.at, i)
	}
	p.decoder, err = jsonformat.NewDecoder(s, format.Options{})
	return p, err
}

// decode returns columns with one row, which are valid until the next call.
func (p *projection) decode(values []json.RawMessage) ([]frame.Column, error) {
	p.builder.Reset()
	p.object = appendObject(p.object[:0], p.columns, p.at, values)
	if err := p.decoder.Decode(p.builder, &format.Record{Value: p.object}); err != nil {
		return nil, err
	}
	return p.builder.Rows.Columns(), nil
}

func keyProjection(op *jobgraph.Operator, columns []string) (*projection, error) {
	in, err := schema.Parse(op.Inputs[0])
	if err != nil {
		return nil, err
	}
	key, err := in.Project(op.Key[0]...)
	if err != nil {
		return nil, err
	}
	p, err := newProjection(key, columns)
	if err != nil {
		return nil, fmt.Errorf("%w; the key is %s", err, key)
	}
	return p, nil
}

// checkAggregate rejects aggregations whose state cannot be changed consistently.
func checkAggregate(g *jobgraph.Graph, op *jobgraph.Operator, stateName string) error {
	c, err := physical.Load[groupagg.Config](op)
	if err != nil {
		return err
	}
	switch {
	case stateName != "":
		return errors.New("--state applies only to functions")
	case c.Closes != "" || c.Hidden > 0:
		return errors.New("the state of window aggregations and of aggregations without GROUP BY cannot be edited")
	case c.Changes:
		return errors.New("the state of an aggregation over a changelog cannot be edited, because the input may later retract rows that were aggregated before the edit")
	}
	if next := statefulConsumer(g, op.ID); next != nil {
		return fmt.Errorf("the downstream operator %s stores its results and would become inconsistent; use a backfill instead", next.ID)
	}
	return nil
}

// statefulConsumer returns an operator with state that is downstream of the given one, or nil.
func statefulConsumer(g *jobgraph.Graph, id string) *jobgraph.Operator {
	reached := map[string]bool{id: true}
	feeds := func(stage *jobgraph.Stage, port jobgraph.Port) bool {
		if port.Operator >= 0 {
			return reached[stage.Operators[port.Operator].ID]
		}
		return slices.ContainsFunc(g.Edges, func(e jobgraph.Edge) bool {
			return e.To == stage.ID && e.Input == port.Output && reached[g.Stages[e.From].Operators[e.Operator].ID]
		})
	}
	for before := 0; before != len(reached); {
		before = len(reached)
		for stage, op := range g.Operators() {
			if reached[op.ID] || !slices.ContainsFunc(op.Upstream, func(p jobgraph.Port) bool { return feeds(stage, p) }) {
				continue
			}
			if len(op.State) > 0 {
				return op
			}
			reached[op.ID] = true
		}
	}
	return nil
}

// aggregateEncoder derives accumulators from the results of the aggregates.
func aggregateEncoder(op *jobgraph.Operator, columns []string) (encoder, error) {
	c, err := physical.Load[groupagg.Config](op)
	if err != nil {
		return nil, err
	}
	in, err := schema.Parse(op.Inputs[0])
	if err == nil {
		in, err = c.Arguments(in)
	}
	if err != nil {
		return nil, err
	}
	set, err := aggfunc.New(c.Calls, in, false)
	if err != nil {
		return nil, err
	}
	if i := set.Unseedable(); i >= 0 {
		return nil, fmt.Errorf("the state of %s cannot be derived from its result; state can be set only for COUNT, SUM, MIN and MAX without DISTINCT (for MIN and MAX, the type must have a fixed size)", callText(&c.Calls[i]))
	}
	expected := slices.Clone(op.Key[0])
	for i := range c.Calls {
		expected = append(expected, fmt.Sprintf("%s AS `%s`", callText(&c.Calls[i]), c.Calls[i].As))
	}
	results, err := newProjection(&schema.Schema{Fields: set.Results}, columns)
	if err != nil || len(columns) != len(expected) {
		return nil, fmt.Errorf("the query returns the columns (%s), but the expected columns are (%s)", strings.Join(columns, ", "), strings.Join(expected, ", "))
	}
	return func(values []json.RawMessage) ([]byte, error) {
		decoded, err := results.decode(values)
		if err != nil {
			return nil, err
		}
		return set.Seed(decoded, 0)
	}, nil
}

func callText(c *aggfunc.Call) string {
	argument := cmp.Or(c.Column, "*")
	if c.Distinct {
		argument = "DISTINCT " + argument
	}
	if c.Filter != "" {
		return fmt.Sprintf("%s(%s) FILTER (WHERE %s)", c.Fn, argument, c.Filter)
	}
	return fmt.Sprintf("%s(%s)", c.Fn, argument)
}

// functionEncoder encodes the columns that are not in the key as the fields of a function's state.
func functionEncoder(op *jobgraph.Operator, name string, columns []string) (encoder, error) {
	s := op.State[slices.IndexFunc(op.State, func(s jobgraph.State) bool { return s.Name == name })]
	if s.Kind == string(manifest.List) || s.Kind == string(manifest.Map) || s.Codec != manifest.CodecRow && s.Codec != manifest.CodecJSON {
		return nil, fmt.Errorf("cannot set state %s (kind %s, codec %s): only value state that uses the row or json codec can be set", name, s.Kind, s.Codec)
	}
	var at []int
	for i, c := range columns {
		if !slices.Contains(op.Key[0], c) {
			at = append(at, i)
		}
	}
	if len(at) == 0 {
		return nil, fmt.Errorf("the query returns no value for state %s", name)
	}
	var fields *row.Schema
	if s.Codec == manifest.CodecRow {
		stored, err := row.Parse(s.Value)
		if err != nil {
			return nil, err
		}
		fields = stored.Live()
	}
	limit := cmp.Or(s.MaxBytes, state.MaxValueBytes)
	return func(values []json.RawMessage) (value []byte, err error) {
		switch {
		case fields != nil:
			if value, err = row.FromJSON(fields, appendObject(nil, columns, at, values)); err != nil {
				return nil, fmt.Errorf("%w; the fields of state %s are %s", err, name, row.Shown(s.Value))
			}
		case len(at) == 1 && columns[at[0]] == valueColumn:
			value = values[at[0]]
		default:
			value = appendObject(nil, columns, at, values)
		}
		if len(value) > limit {
			return nil, fmt.Errorf("the value is %d bytes long, but the limit for state %s is %d", len(value), name, limit)
		}
		return value, nil
	}, nil
}
