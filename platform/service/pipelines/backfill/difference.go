package backfill

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Difference describes how a keyed or changelog sink receives the result of a backfill; see package difference.
type Difference struct {
	difference.Config
	Sink string   // operator ID
	Key  []string // partitions the rows
	// Previous is the ID of the original pipeline's sink whose rows are replaced. If it is empty, there are none.
	Previous string
	// KeepLateRows are the IDs of windows of the previous query that accept all rows, so that the query produces every key
	// that the original pipeline can have written.
	KeepLateRows []string
	// columns converts the previous rows to the columns of the sink. It is nil if they have the same.
	columns []calc.Column
	// schema is that of the sink's input, with the columns nullable in which previous rows may be NULL.
	schema string
}

const (
	differencePrefix = "difference."
	forwardPrefix    = "forward."
)

// ErrIncomparable reports that the previous rows of a sink cannot be expressed in its new columns.
var ErrIncomparable = errors.New("the sink's previous rows cannot be deleted")

// NewDifference plans the difference for a sink. previous is the sink that it replaces, or nil.
func NewDifference(to, previous *jobgraph.Operator, rewrite bool) (Difference, error) {
	was := &sink.Config{}
	c, invalid := physical.Load[sink.Config](to)
	columns, err := schema.Parse(to.Inputs[0])
	if err = errors.Join(err, invalid); err == nil && previous != nil {
		was, err = physical.Load[sink.Config](previous)
	}
	if err != nil {
		return Difference{}, err
	}
	key, _ := lineage.ConnectorOf(to).Options["key"].(string)
	d := Difference{Sink: to.ID, Key: connector.KeyColumns(key, columns), schema: to.Inputs[0]}
	d.Upsert, d.Rewrite = c.Mode != connector.Retract && was.Mode != connector.Retract && key != "", rewrite
	if len(d.Key) == 0 {
		d.Key = c.Key
	}
	if len(d.Key) == 0 {
		if d.Key = partitioningColumns(columns); d.Key == nil {
			return d, fmt.Errorf("%w, because it has no column that can be used as a key", ErrIncomparable)
		}
	}
	if previous == nil {
		return d, nil
	}
	d.Previous = previous.ID
	before, err := schema.Parse(previous.Inputs[0])
	if err != nil {
		return d, err
	}
	return d, d.convert(before, columns)
}

// partitioningColumns chooses a key for rows that have none. It avoids strings, which can exceed the size of a key.
func partitioningColumns(columns *schema.Schema) []string {
	var fixed, variable []string
	for i := range columns.Fields {
		switch f := &columns.Fields[i]; {
		case !f.Type.Kind.Keyable():
		case f.Type.Kind.VarLen():
			variable = append(variable, f.Name)
		default:
			fixed = append(fixed, f.Name)
		}
	}
	if len(fixed) > 0 {
		return fixed
	}
	return variable
}

// convert plans the conversion of the previous rows. An upsert is deleted by its key, so any value will do in the
// other columns. A retraction has to be exact.
func (d *Difference) convert(from, to *schema.Schema) error {
	if from.Equal(to) {
		return nil
	}
	fields := slices.Clone(to.Fields)
	for i := range fields {
		f := &fields[i]
		t, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return fmt.Errorf("%w: column %s: %w", ErrIncomparable, f.Name, err)
		}
		value, exact := previousValue(from, f.Name, t)
		isKey := slices.Contains(d.Key, f.Name)
		switch {
		case d.Upsert && !isKey && (!exact || value.Type.Nullable && !t.Nullable):
			d.Rewrite, value = true, expr.Literal(t, placeholder(t))
		case value == nil, d.Upsert && from.Index(f.Name) < 0:
			return fmt.Errorf("%w, because column %s has changed", ErrIncomparable, f.Name)
		}
		f.Type.Nullable = f.Type.Nullable || value.Type.Nullable
		d.columns = append(d.columns, calc.Column{Name: f.Name, Value: value})
	}
	widened, err := schema.New(fields...)
	if err == nil {
		d.schema = widened.String()
	}
	return err
}

// placeholder returns an arbitrary value of a type.
func placeholder(t sqltype.Type) (v expr.Constant) {
	if v.Null = t.Nullable; !v.Null {
		for _, f := range t.Fields {
			v.Parts = append(v.Parts, placeholder(f.Type))
		}
	}
	return v
}

// previousValue returns a column of the previous rows as the given type, or nil. exact reports whether the column
// exists with that type.
func previousValue(from *schema.Schema, name string, as sqltype.Type) (value *expr.Node, exact bool) {
	at := from.Index(name)
	if at < 0 {
		return expr.NullOf(as), false
	}
	t, err := sqltype.FromColumn(from.Fields[at].Type)
	if err != nil {
		return nil, false
	}
	if t.Plain() == as.Plain() {
		return expr.Column(name, t), true
	}
	if value, err = expr.Cast(expr.Column(name, t), as.Or(t.Nullable), "UTC"); err != nil {
		return nil, false
	}
	return value, false
}

// DifferencesOf returns the differences that a final graph emits.
func DifferencesOf(g *jobgraph.Graph) (out []Difference) {
	for o, c := range physical.Nodes[difference.Config](g) {
		out = append(out, Difference{Config: *c, Sink: strings.TrimPrefix(o.ID, differencePrefix), Key: o.Key[0], schema: o.Inputs[0]})
	}
	return out
}

// EmitsDifference reports whether Difference.Insert has added the operator with an ID.
func EmitsDifference(id string) bool {
	return strings.HasPrefix(id, differencePrefix) || strings.HasPrefix(id, forwardPrefix)
}

// Fits reports whether the collected rows have the columns of a sink.
func (d *Difference) Fits(o *jobgraph.Operator) bool {
	collected, err := schema.Parse(d.schema)
	written, otherErr := schema.Parse(o.Inputs[0])
	return err == nil && otherErr == nil && slices.EqualFunc(collected.Fields, written.Fields, func(a, b schema.Field) bool {
		b.Type.Nullable = b.Type.Nullable || a.Type.Nullable
		return a.Name == b.Name && a.Type.Equal(&b.Type)
	})
}

// Pending reports whether a checkpoint precedes the emission of a difference.
func Pending(m *snapshot.Manifest) bool {
	return slices.ContainsFunc(m.Operators, func(o snapshot.OperatorState) bool { return len(m.Items(o.Operator, difference.ItemPending)) > 0 })
}

func (d *Difference) operator(collect bool, inputs ...string) jobgraph.Operator {
	c := d.Config
	c.Collect = collect
	o := jobgraph.Operator{ID: differencePrefix + d.Sink, Kind: difference.Kind, Config: encode(c), Inputs: inputs, Outputs: inputs[:1], State: c.States()}
	for i := range inputs {
		o.Key, o.Upstream = append(o.Key, d.Key), append(o.Upstream, jobgraph.Port{Operator: -1, Output: i})
	}
	return o
}

func encode(config any) json.RawMessage {
	b, _ := json.Marshal(config) // plain data
	return b
}

// Insert puts the operator that emits the difference before the sink. Both move to a new stage, unless the sink is in
// a commit group, and a stateless operator takes the sink's place.
func (d *Difference) Insert(g *jobgraph.Graph) error {
	from, at, ok := locate(g, d.Sink)
	if !ok {
		return errors.New("the sink was not found")
	}
	slot := &g.Stages[from].Operators[at]
	writer := *slot
	*slot = jobgraph.Operator{ID: forwardPrefix + d.Sink, Kind: union.Kind, Config: encode(struct{}{}), Inputs: writer.Inputs, Outputs: []string{d.schema}, Upstream: writer.Upstream}
	if d.schema != writer.Inputs[0] {
		c, err := widening(d.schema)
		if err != nil {
			return err
		}
		slot.Kind, slot.Config = calc.Kind, encode(c)
	}
	to, emitter := from, d.operator(false, d.schema)
	emitter.NetChanges, writer.NetChanges = writer.NetChanges, nil // the difference has no retractions to cancel later rows against
	if sink.CommitGroupOf(writer.Config) != "" {                   // the group's only task has all keys
		emitter.Upstream = []jobgraph.Port{{Operator: at}}
		g.Stages[to].Operators = append(g.Stages[to].Operators, emitter)
	} else {
		to = addStage(g, g.Stages[from].Parallelism, emitter)
		g.Edges = append(g.Edges, jobgraph.Edge{From: from, Operator: at, To: to, Partitioning: jobgraph.Hash, Key: d.Key, Schema: d.schema})
	}
	stage := &g.Stages[to]
	writer.Inputs, writer.Upstream = []string{d.schema}, []jobgraph.Port{{Operator: len(stage.Operators) - 1}}
	stage.Operators = append(stage.Operators, writer)
	return physical.Edit(&stage.Operators[len(stage.Operators)-1], func(c *sink.Config) error {
		if c.Mode == connector.Append { // the new query deletes nothing, but the difference does
			c.Mode, c.Key = connector.Retract, d.Key
			if format, _ := lineage.ConnectorOf(&writer).Options["format"].(string); d.Upsert && !formats.TellsChanges(format) {
				c.Mode = connector.Upsert
			}
		}
		return nil
	})
}

// widening returns a projection that declares its input columns with the given types.
func widening(columns string) (c calc.Config, err error) {
	s, err := schema.Parse(columns)
	if err != nil {
		return c, err
	}
	for i := range s.Fields {
		t, err := sqltype.FromColumn(s.Fields[i].Type)
		if err != nil {
			return c, err
		}
		c.Columns = append(c.Columns, calc.Column{Name: s.Fields[i].Name, Value: expr.Column(s.Fields[i].Name, t)})
	}
	return c, nil
}

// collect adds the operator that collects the difference to a staging graph, next to the sink.
func (d *Difference) collect(staging, original *jobgraph.Graph) error {
	stage, _, _ := locate(staging, d.Sink)
	edges := []jobgraph.Edge{inputOf(staging, d.Sink)}
	if d.Previous != "" {
		previous, err := copyQuery(staging, staging.RegionOf()[stage], original, inputOf(original, d.Previous))
		if err != nil {
			return err
		}
		if d.columns != nil {
			in, err := schema.Parse(previous.Schema)
			if err != nil {
				return err
			}
			p, err := calc.Plan(calc.Config{Columns: d.columns}, []native.Input{{Schema: in, Changelog: true}}, nil)
			if err != nil {
				return fmt.Errorf("%w: %w", ErrIncomparable, err)
			}
			from := &staging.Stages[previous.From]
			from.Operators = append(from.Operators, jobgraph.Operator{
				ID: forwardPrefix + d.Sink, Kind: calc.Kind, Config: encode(p.Config), Inputs: []string{previous.Schema}, Outputs: []string{p.Output.String()},
				Upstream: []jobgraph.Port{{Operator: previous.Operator, Output: previous.Output}},
			})
			previous.Operator, previous.Output, previous.Schema = len(from.Operators)-1, 0, p.Output.String()
		}
		edges = append(edges, previous)
	}
	var inputs []string
	for _, e := range edges {
		inputs = append(inputs, e.Schema)
	}
	to := addStage(staging, staging.Stages[stage].Parallelism, d.operator(true, inputs...))
	for i, e := range edges {
		e.To, e.Input, e.Partitioning, e.Key = to, i, jobgraph.Hash, d.Key
		staging.Edges = append(staging.Edges, e)
	}
	return nil
}
