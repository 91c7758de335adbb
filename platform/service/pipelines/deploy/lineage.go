package deploy

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/calc"
	"github.com/weirstream/weir/platform/engine/operator/project"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/union"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"slices"
	"strings"
)

// lineage describes how the rows and columns of a stream are computed from the sources. Streams with equal
// lineage have equal contents, even if they belong to different revisions of a pipeline. It does not depend on
// operator names, parallelism, TTL, connection options, unused columns, or the order of filters.
type lineage struct {
	origin  string            // the nearest upstream operator that is not a filter or a projection
	filters []string          // the conditions applied since then
	columns map[string]string // by name
	sources []string          // operator IDs
}

// rows identifies the set of rows.
func (l *lineage) rows() string {
	return fingerprint(l.origin, slices.Compact(slices.Sorted(slices.Values(l.filters))))
}

func fingerprint(parts ...any) string {
	b, _ := json.Marshal(parts) // plain data
	return fmt.Sprintf("%x", sha256.Sum256(b))
}

// lineages computes the lineage of the streams of one graph.
type lineages struct {
	graph *jobgraph.Graph
	known map[stream]*lineage
}

// stream is an output of an operator.
type stream struct{ stage, operator, output int }

// inputs returns the lineage of each stream that an operator reads.
func (ls *lineages) inputs(stage, operator int) (in []*lineage) {
	s := &ls.graph.Stages[stage]
	for _, port := range s.Operators[operator].Upstream {
		if port.Operator >= 0 {
			in = append(in, ls.of(stream{stage, port.Operator, port.Output}))
			continue
		}
		for _, e := range ls.graph.Edges {
			if e.To == s.ID && e.Input == port.Output {
				in = append(in, ls.of(stream{int(e.From), e.Operator, e.Output}))
			}
		}
	}
	return in
}

func (ls *lineages) of(s stream) *lineage {
	if l := ls.known[s]; l != nil {
		return l
	}
	o := &ls.graph.Stages[s.stage].Operators[s.operator]
	var l *lineage
	if d, _ := registry.Lookup(o.Kind); d.StatefulFunctions || o.Kind == source.Kind {
		l = rootLineage(o, s.output) // stateful functions form a cycle, and are not traced
	} else {
		ls.known[s] = &lineage{} // ends any other cycle
		in := ls.inputs(s.stage, s.operator)
		if l = projected(o, s.output, in); l == nil {
			l = derived(o, s.output, in)
		}
	}
	ls.known[s] = l
	return l
}

func outputColumns(o *jobgraph.Operator, output int) []string {
	if output >= len(o.Outputs) {
		return nil
	}
	s, err := schema.Parse(o.Outputs[output])
	if err != nil {
		return nil
	}
	return s.Names()
}

func rootLineage(o *jobgraph.Operator, output int) *lineage {
	var c struct {
		Options map[string]any `json:"options"`
	}
	_ = json.Unmarshal(o.Config, &c) // options are optional
	l := &lineage{origin: fingerprint(o.ID, output), columns: map[string]string{}, sources: []string{o.ID}}
	if rows, ok := c.Options["rows"].(string); ok && isValues(o) {
		l.origin = fingerprint(l.origin, rows)
	}
	for _, name := range outputColumns(o, output) {
		l.columns[name] = fingerprint(name, c.Options["metadata."+name])
	}
	return l
}

// projected returns the lineage of a filter or a projection, and nil for other operators.
func projected(o *jobgraph.Operator, output int, inputs []*lineage) *lineage {
	if len(inputs) != 1 || output != 0 {
		return nil
	}
	in := inputs[0]
	l := &lineage{origin: in.origin, filters: slices.Clone(in.filters), columns: map[string]string{}, sources: in.sources}
	var computed udf.CalcConfig
	var selected project.Config
	switch {
	case (o.Kind == calc.Kind || o.Kind == udf.CalcKind) && json.Unmarshal(o.Config, &computed) == nil:
		for _, c := range computed.Columns {
			l.columns[c.Name] = in.expression(c.Value, computed.Functions)
		}
		for _, condition := range conjuncts(computed.Where) {
			l.filters = append(l.filters, in.expression(condition, computed.Functions))
		}
	case o.Kind == project.Kind && json.Unmarshal(o.Config, &selected) == nil && selected.KindColumn == "":
		if len(selected.Columns) == 0 {
			l.columns = in.columns
		}
		for _, c := range selected.Columns {
			value := in.columns[c.Column]
			if c.Cast != "" {
				value = fingerprint(value, c.Cast)
			}
			l.columns[cmp.Or(c.As, c.Column)] = value
		}
		for _, p := range selected.Where {
			l.filters = append(l.filters, fingerprint(in.columns[p.Column], p.Op, p.Value))
		}
	default:
		return nil
	}
	return l
}

func conjuncts(n *expr.Node) (all []*expr.Node) {
	if n == nil {
		return nil
	}
	if n.Op != expr.OpCall || n.Name != "AND" {
		return []*expr.Node{n}
	}
	for _, arg := range n.Args {
		all = append(all, conjuncts(arg)...)
	}
	return all
}

// expression identifies the value of an expression over the columns of l. A user-defined function is
// identified by its code.
func (l *lineage) expression(n *expr.Node, functions map[string]udf.Config) string {
	if column := planner.PreservedColumn(n); column != "" {
		return l.columns[column]
	}
	if n.Op == expr.OpCall && n.Name == "REQUIRED" { // the check of a NOT NULL column
		return l.expression(n.Args[0], functions)
	}
	name := n.Name
	if f, ok := functions[name]; ok {
		name = f.Module + "#" + f.Function
	}
	parts := []any{n.Op, name, n.Type.Plain(), n.Value, n.Zone}
	for _, arg := range n.Args {
		parts = append(parts, l.expression(arg, functions))
	}
	return fingerprint(parts...)
}

// tuning lists the configuration fields that do not define the result of an operator.
var tuning = []string{"ttl", "ttl_ms", "per", "options", "cache_rows", "cache_ms"}

// derived returns the lineage of any other operator. Its rows depend on its configuration, on the rows of its
// inputs, and on the input columns that its key or its configuration names.
func derived(o *jobgraph.Operator, output int, inputs []*lineage) *lineage {
	config := map[string]any{}
	if o.Kind != udf.Kind { // keyed and table functions can be hot-swapped
		_ = json.Unmarshal(o.Config, &config) // some operators have no configuration
	}
	for _, field := range tuning {
		delete(config, field)
	}
	named := stringsIn(config, slices.Concat(o.Key...))
	l := &lineage{columns: map[string]string{}}
	var reads []string
	for _, in := range inputs {
		used := map[string]string{}
		for _, name := range named {
			if value, ok := in.columns[name]; ok {
				used[name] = value
			}
		}
		if o.Kind == union.Kind {
			used = in.columns
		}
		reads, l.sources = append(reads, fingerprint(in.rows(), used)), append(l.sources, in.sources...)
	}
	if o.Kind == union.Kind {
		slices.Sort(reads)
		inputs = nil // reads covers their columns, in any order
	}
	slices.Sort(l.sources)
	l.origin, l.sources = fingerprint(o.Kind, output, config, o.Key, reads), slices.Compact(l.sources)
	prefix, _ := config["right_prefix"].(string)
	for _, name := range outputColumns(o, output) {
		parts := []any{name}
		for _, in := range inputs { // columns that are passed through
			parts = append(parts, in.columns[name], in.columns[strings.TrimPrefix(name, prefix)])
		}
		l.columns[name] = fingerprint(parts...)
	}
	return l
}

// stringsIn appends all strings in a decoded JSON value.
func stringsIn(value any, to []string) []string {
	switch v := value.(type) {
	case string:
		to = append(to, v)
	case []any:
		for _, item := range v {
			to = stringsIn(item, to)
		}
	case map[string]any:
		for _, item := range v {
			to = stringsIn(item, to)
		}
	}
	return to
}
