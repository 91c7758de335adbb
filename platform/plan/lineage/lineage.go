// Package lineage describes what the streams of a job graph mean: how their rows and columns are computed from the
// sources. Streams with equal lineage have equal contents, even if they belong to different revisions of a pipeline.
//
// Lineage does not depend on operator or column names, parallelism, TTL, the state backend, connection options, unused
// columns and aggregates, or the order of filters. It is computed from the plan and never stored, so it works for
// pipelines of any release and may be refined. It is conservative: streams with different lineage can still be equal.
package lineage

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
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

// Tracer computes the lineage of the streams of one plan.
type Tracer struct {
	purpose Purpose
	plan    *physical.Plan
	known   map[physical.Port]*Stream
	forIDs  bool
}

// New returns a tracer for a job graph.
func New(g *jobgraph.Graph, purpose Purpose) *Tracer {
	return Trace(physical.LoadPlan(twophase.Merge(g)), purpose)
}

// Trace returns a tracer for a plan whose aggregations are not split into two phases.
func Trace(p *physical.Plan, purpose Purpose) *Tracer {
	return &Tracer{purpose: purpose, plan: p, known: map[physical.Port]*Stream{}}
}

// ForIDs returns a tracer whose lineage never changes between releases, because the IDs of new operators are derived from it.
// That lineage describes a registry.Queued operator by its whole configuration, including the names and the order of its columns.
func (t *Tracer) ForIDs() *Tracer {
	if !slices.ContainsFunc(t.plan.Nodes, func(n *physical.Node) bool { return registry.Of(n.Kind).Lineage == registry.Queued }) {
		return t
	}
	frozen := Trace(t.plan, t.purpose)
	frozen.forIDs = true
	return frozen
}

// producers returns the outputs that an operator reads, and none if the operator does not exist.
func (t *Tracer) producers(id string) []physical.Port {
	if n := t.plan.Node(id); n != nil {
		return n.Producers
	}
	return nil
}

// Inputs returns the lineage of each stream that an operator reads.
func (t *Tracer) Inputs(id string) (inputs []*Stream) {
	for _, p := range t.producers(id) {
		inputs = append(inputs, t.stream(p))
	}
	return inputs
}

// Producers returns the operators whose output an operator reads.
func (t *Tracer) Producers(id string) (producers []*jobgraph.Operator) {
	for _, p := range t.producers(id) {
		producers = append(producers, p.Node.Stored)
	}
	return producers
}

// Output returns the lineage of an operator's main output.
func (t *Tracer) Output(id string) *Stream { return t.stream(physical.Port{Node: t.plan.Node(id)}) }

// Upstream returns an operator and all operators that it depends on.
func (t *Tracer) Upstream(id string) []*jobgraph.Operator {
	found, seen := []*jobgraph.Operator{t.plan.Node(id).Stored}, map[string]bool{id: true}
	for i := 0; i < len(found); i++ {
		for _, o := range t.Producers(found[i].ID) {
			if !seen[o.ID] {
				found, seen[o.ID] = append(found, o), true
			}
		}
	}
	return found
}

func (t *Tracer) stream(p physical.Port) *Stream {
	if t.known[p] == nil {
		t.known[p] = &Stream{} // ends a cycle
		s := *t.trace(p.Node, p.Output)
		if f := p.Node.Stored.Fault; f != nil && f.Unretractable { // no other plan can continue from these rows
			s.origin = Fingerprint(s.origin, f.Cause)
		}
		t.known[p] = &s
	}
	return t.known[p]
}

func (t *Tracer) trace(n *physical.Node, output int) *Stream {
	d := registry.Of(n.Kind)
	if d.Lineage == registry.Root || d.StatefulFunctions { // stateful functions form a cycle, and are not traced
		return t.root(n, output)
	}
	inputs := t.Inputs(n.Stored.ID)
	switch p, projects := n.Projection(); {
	case d.Lineage == registry.Projected && projects && output == 0 && !p.Flattens:
		return t.projected(&p, inputs[0])
	case d.Lineage == registry.Queued && projects && output == 0 && !t.forIDs:
		return t.queued(n.Kind, &p, inputs[0])
	case len(inputs) == 1 && (d.Lineage == registry.Unchanged || d.Lineage == registry.United):
		return inputs[0]
	case d.Lineage == registry.United:
		return united(n, inputs)
	}
	return t.derived(n, output, inputs)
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

func (t *Tracer) root(n *physical.Node, output int) *Stream {
	o, columns := n.Stored, n.Output(output).Schema
	options := ConnectorOf(o).Options
	s := &Stream{origin: Fingerprint(o.ID, output), Columns: map[string]string{}, Sources: []string{o.ID}}
	for _, name := range columns.Names() {
		if metadata := options["metadata."+name]; metadata != nil {
			s.Columns[name] = Fingerprint("metadata", metadata)
		} else {
			s.Columns[name] = Fingerprint(name)
		}
	}
	if t.purpose == OfResults && registry.Of(n.Kind).Lineage == registry.Root {
		s.addPrecisions(physical.As[source.Config](o))
		s.addValueTypes(columns)
	}
	return s
}

// addValueTypes distinguishes the columns of a source by the types that decode the same record to different values.
func (s *Stream) addValueTypes(columns *schema.Schema) {
	for _, f := range columns.Fields {
		s.Columns[f.Name] = withShape(s.Columns[f.Name], &f.Type)
	}
}

// addPrecisions distinguishes the columns of a source, which can be nil, by the digits that their times keep.
func (s *Stream) addPrecisions(c *source.Config) {
	for i := 0; c != nil && i < len(c.Precisions); i++ {
		l := &c.Precisions[i]
		s.Columns[l.Column] = Fingerprint(s.Columns[l.Column], l.Path, l.Digits)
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
func united(n *physical.Node, inputs []*Stream) *Stream {
	inputs = slices.Clone(inputs)
	slices.SortStableFunc(inputs, func(a, b *Stream) int { return strings.Compare(a.Rows(), b.Rows()) })
	s := &Stream{Columns: map[string]string{}, Sources: sourcesOf(inputs)}
	var rows []string
	for _, in := range inputs {
		rows = append(rows, in.Rows())
	}
	s.origin = Fingerprint(n.Kind, rows)
	for _, name := range n.Output(0).Schema.Names() {
		var values []string
		for _, in := range inputs {
			values = append(values, in.Columns[name])
		}
		s.Columns[name] = Fingerprint(values)
	}
	return s
}
