// Package lineage describes what the streams of a job graph mean: how their rows and columns are computed from the
// sources. Streams with equal lineage have equal contents, even if they belong to different revisions of a pipeline.
//
// Lineage does not depend on operator or column names, parallelism, TTL, the state backend, connection options, unused
// columns and aggregates, or the order of filters. It is computed from the graph and never stored, so it works for
// pipelines of any release and may be refined. It is conservative: streams with different lineage can still be equal.
package lineage

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Stream is the lineage of an operator's output.
type Stream struct {
	origin  string   // the nearest upstream operator that is not a filter or a projection
	filters []string // the conditions applied since then
	// Columns identifies the values of each column, by name. They are comparable between streams with equal Rows.
	Columns map[string]string
	// Sources are the IDs of the sources that the stream is computed from.
	Sources []string
}

// Rows identifies the set of rows.
func (s *Stream) Rows() string {
	return Fingerprint(s.origin, slices.Compact(slices.Sorted(slices.Values(s.filters))))
}

// Fingerprint returns a digest of values that can be encoded as JSON.
func Fingerprint(parts ...any) string {
	b, _ := json.Marshal(parts) // plain data
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Purpose selects how user-defined functions are identified.
type Purpose uint8

const (
	// OfState identifies functions by name, because state outlives new code.
	OfState Purpose = iota
	// OfResults identifies scalar and aggregate functions by their code. Keyed and table functions are hot-swapped,
	// so they are not distinguished at all.
	OfResults
)

// Tracer computes the lineage of the streams of one graph.
type Tracer struct {
	purpose   Purpose
	operators map[string]*jobgraph.Operator
	inputs    map[string][]port
	known     map[port]*Stream
}

// port is an output of an operator.
type port struct {
	operator string
	output   int
}

// New returns a tracer for a graph.
func New(g *jobgraph.Graph, purpose Purpose) *Tracer {
	g = twophase.Merge(g)
	t := &Tracer{purpose: purpose, operators: map[string]*jobgraph.Operator{}, inputs: map[string][]port{}, known: map[port]*Stream{}}
	for stage, o := range g.Operators() {
		t.operators[o.ID] = o
		for _, up := range o.Upstream {
			if up.Operator >= 0 {
				t.inputs[o.ID] = append(t.inputs[o.ID], port{stage.Operators[up.Operator].ID, up.Output})
				continue
			}
			for _, e := range g.Edges {
				if e.To == stage.ID && e.Input == up.Output {
					t.inputs[o.ID] = append(t.inputs[o.ID], port{g.Stages[e.From].Operators[e.Operator].ID, e.Output})
				}
			}
		}
	}
	return t
}

// Inputs returns the lineage of each stream that an operator reads.
func (t *Tracer) Inputs(id string) (inputs []*Stream) {
	for _, p := range t.inputs[id] {
		inputs = append(inputs, t.stream(p))
	}
	return inputs
}

// Producers returns the operators whose output an operator reads.
func (t *Tracer) Producers(id string) (producers []*jobgraph.Operator) {
	for _, p := range t.inputs[id] {
		producers = append(producers, t.operators[p.operator])
	}
	return producers
}

// Output returns the lineage of an operator's main output.
func (t *Tracer) Output(id string) *Stream { return t.stream(port{operator: id}) }

// Upstream returns an operator and all operators that it depends on.
func (t *Tracer) Upstream(id string) []*jobgraph.Operator {
	found, seen := []*jobgraph.Operator{t.operators[id]}, map[string]bool{id: true}
	for i := 0; i < len(found); i++ {
		for _, p := range t.inputs[found[i].ID] {
			if !seen[p.operator] {
				found, seen[p.operator] = append(found, t.operators[p.operator]), true
			}
		}
	}
	return found
}

func (t *Tracer) stream(p port) *Stream {
	if s := t.known[p]; s != nil {
		return s
	}
	o := t.operators[p.operator]
	var s *Stream
	if d, _ := registry.Lookup(o.Kind); d.StatefulFunctions || o.Kind == source.Kind {
		s = t.root(o, p.output) // stateful functions form a cycle, and are not traced
	} else {
		t.known[p] = &Stream{} // ends any other cycle
		inputs := t.Inputs(o.ID)
		switch s = t.projected(o, p.output, inputs); {
		case s != nil:
		case len(inputs) == 1 && (o.Kind == view.Kind || o.Kind == union.Kind || o.Kind == difference.Kind):
			s = inputs[0]
		case o.Kind == union.Kind:
			s = united(o, inputs)
		default:
			s = t.derived(o, p.output, inputs)
		}
	}
	t.known[p] = s
	return s
}

// OutputSchema returns the columns of an operator's output. It returns no columns if the operator has no such output.
func OutputSchema(o *jobgraph.Operator, output int) *schema.Schema {
	if output < len(o.Outputs) {
		if s, err := schema.Parse(o.Outputs[output]); err == nil {
			return s
		}
	}
	return &schema.Schema{}
}

func (t *Tracer) root(o *jobgraph.Operator, output int) *Stream {
	options := ConnectorOf(o).Options
	s := &Stream{origin: Fingerprint(o.ID, output), Columns: map[string]string{}, Sources: []string{o.ID}}
	for _, name := range OutputSchema(o, output).Names() {
		if metadata := options["metadata."+name]; metadata != nil {
			s.Columns[name] = Fingerprint("metadata", metadata)
		} else {
			s.Columns[name] = Fingerprint(name)
		}
	}
	if t.purpose == OfResults && o.Kind == source.Kind {
		s.addValueTypes(OutputSchema(o, output))
	}
	return s
}

// addValueTypes distinguishes the columns of a source by the types that decode the same record to different values.
func (s *Stream) addValueTypes(columns *schema.Schema) {
	for _, f := range columns.Fields {
		s.Columns[f.Name] = withShape(s.Columns[f.Name], &f.Type)
	}
}

func sourcesOf(inputs []*Stream) (sources []string) {
	for _, in := range inputs {
		sources = append(sources, in.Sources...)
	}
	slices.Sort(sources)
	return slices.Compact(sources)
}

// united returns the lineage of a union, which does not depend on the order of its inputs.
func united(o *jobgraph.Operator, inputs []*Stream) *Stream {
	inputs = slices.Clone(inputs)
	slices.SortStableFunc(inputs, func(a, b *Stream) int { return strings.Compare(a.Rows(), b.Rows()) })
	s := &Stream{Columns: map[string]string{}, Sources: sourcesOf(inputs)}
	var rows []string
	for _, in := range inputs {
		rows = append(rows, in.Rows())
	}
	s.origin = Fingerprint(o.Kind, rows)
	for _, name := range OutputSchema(o, 0).Names() {
		var values []string
		for _, in := range inputs {
			values = append(values, in.Columns[name])
		}
		s.Columns[name] = Fingerprint(values)
	}
	return s
}
