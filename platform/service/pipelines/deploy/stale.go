package deploy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A maintained result is a materialized view, a keyed sink or a changelog sink: it is expected to equal its
// query over the whole input. A new revision continues at the source positions of the old one, so a maintained
// result whose query changes keeps stale rows, and one that is added misses the earlier input.

// result is a view or a sink.
type result struct {
	name        string // for users, such as "view revenue"
	destination string // identifies where the rows are stored
	key         any
	maintained  bool
	input       *lineage
}

// destinationOptions are the connector options that select a table or a topic within a system. Addresses are
// not among them: they also change when the same data moves to another server.
var destinationOptions = []string{"topic", "path", "database", "table", "index", "hashes", "stream", "subject", "exchange"}

// upsertingConnectors replace rows by their key option even if their input is append-only.
var upsertingConnectors = []string{"postgres", "mysql", "sqlite", "elasticsearch", "redis"}

func resultsOf(g *jobgraph.Graph) (results []result) {
	ls := &lineages{graph: g, known: map[stream]*lineage{}}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			r := result{name: resultOf(o), destination: resultOf(o), maintained: o.Kind == view.Kind}
			if r.name == "" {
				continue
			}
			if o.Kind == sink.Kind {
				r.describeSink(o)
			}
			if in := ls.inputs(i, j); len(in) == 1 {
				r.input = in[0]
				results = append(results, r)
			}
		}
	}
	return results
}

func (r *result) describeSink(o *jobgraph.Operator) {
	var c sink.Config
	var options map[string]any
	if json.Unmarshal(o.Config, &c) != nil || json.Unmarshal(c.Options, &options) != nil {
		return // a sink without options stores nothing
	}
	parts := []any{c.Connector}
	for _, name := range destinationOptions {
		parts = append(parts, options[name])
	}
	r.destination, r.key = fingerprint(parts...), options["key"]
	r.maintained = options["path"] != "-" && (c.Mode != connector.Append || r.key != nil && slices.Contains(upsertingConnectors, c.Connector))
	if key, ok := r.key.(string); ok { // records with another key encoding do not replace the existing ones
		format, _ := options["key_format"].(string)
		r.key = []any{key, format == string(rowkey.JSON) || format == "" && strings.Contains(key, ";")}
	}
}

// decodingOptions are the source options that determine which value a valid record has.
var decodingOptions = []string{"time_unit", "dates", "decimal", "encoding", "fields", "null"}

// decodedDifferently reports whether a source reads the same records as other values in two revisions. Setting an
// option for the first time does not count, because that is how users fix dead letters before they replay them.
func decodedDifferently(from, to *jobgraph.Graph, source string) bool {
	var configs [2]struct {
		Options map[string]any `json:"options"`
	}
	for i, g := range []*jobgraph.Graph{from, to} {
		if _, o, ok := g.Operator(source); ok {
			_ = json.Unmarshal(o.Config, &configs[i]) // options are optional
		}
	}
	return slices.ContainsFunc(decodingOptions, func(name string) bool {
		was, is := configs[0].Options[name], configs[1].Options[name]
		return was != nil && is != nil && fingerprint(was) != fingerprint(is)
	})
}

// continues reports whether r has the same rows as an earlier result, and no other columns.
func (r *result) continues(old *result) bool {
	for name, value := range r.input.columns {
		if old.input.columns[name] != value {
			return false
		}
	}
	return r.input.rows() == old.input.rows() && fingerprint(r.key) == fingerprint(old.key)
}

func isValues(o *jobgraph.Operator) bool {
	kind, _ := pipelines.Connection(o)
	return kind == connectors.Values
}

// staleResult is a maintained result that would not equal its query after a change.
type staleResult struct {
	name  string
	added bool // otherwise its query has changed
}

func (s staleResult) String() string {
	if s.added {
		return s.name + " is new and starts empty, without the input that the pipeline has already read"
	}
	return s.name + " has a changed query, and rows computed by the previous query are not corrected"
}

// staleResults compares the maintained results of two revisions. If byName is set, a sink also continues the
// sink of the same name at another destination.
func staleResults(from, to *jobgraph.Graph, byName bool) (stale []staleResult) {
	before := resultsOf(from)
	wasRead := func(source string) bool {
		_, _, ok := from.Operator(source)
		return ok
	}
	for _, r := range resultsOf(to) {
		existed, continued := false, false
		for i := range before {
			if old := &before[i]; old.destination == r.destination || byName && old.name == r.name {
				existed, continued = true, continued || r.continues(old)
			}
		}
		if slices.ContainsFunc(r.input.sources, func(source string) bool { return decodedDifferently(from, to, source) }) {
			continued = false
		}
		sameSink := slices.ContainsFunc(before, func(old result) bool { return old.destination == r.destination && old.name == r.name })
		if r.maintained && !continued && (sameSink || slices.ContainsFunc(r.input.sources, wasRead)) {
			stale = append(stale, staleResult{r.name, !existed})
		}
	}
	slices.SortFunc(stale, func(a, b staleResult) int { return strings.Compare(a.name, b.name) })
	return stale
}

// stale returns the maintained results that applying the plan would leave stale or incomplete.
func (p *planned) stale() []staleResult {
	switch {
	case p.savepoint != nil && !p.elsewhere: // a copy of a pipeline usually writes to another destination
		return staleResults(p.oldGraph, p.Graph, true)
	case p.savepoint != nil, p.old == nil, !holdsState(p.old):
		return nil
	case p.old.Current.Spec == p.spec && slices.Equal(p.old.Current.Modules, p.modules):
		return nil
	}
	return staleResults(p.oldGraph, p.Graph, false)
}

// checkResults rejects a plan with stale results, or adds a warning for each if the user has accepted them.
func (p *planned) checkResults(accepted bool) error {
	var reasons []string
	for _, s := range p.stale() {
		reasons = append(reasons, s.String())
	}
	if len(reasons) > 0 && !accepted {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "apply pipeline %s: results would be stale or incomplete: %s", p.File.Name.Value, strings.Join(reasons, "; ")),
			"%s, or add --allow-dropped-state to apply the change to new input only", p.rebuildHint())
	}
	for _, reason := range reasons {
		p.Warnings = append(p.Warnings, pipelinefile.Problem{Message: reason})
	}
	return nil
}

// rebuildHint describes how to recompute the results from the whole input.
func (p *planned) rebuildHint() string {
	switch {
	case p.savepoint != nil || buildable(p) != nil:
		return "run the query as a new pipeline that writes to an empty destination"
	case p.old.Job.Last == nil:
		return fmt.Sprintf("apply the file with --backfill once pipeline %s has a checkpoint", p.old.Name)
	}
	return "apply the file with --backfill to rebuild the results from the source topics"
}
