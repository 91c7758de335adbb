package completeness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The values of IncompleteResult.Kind.
const (
	kindView = "view"
	kindSink = "sink"
)

// Report describes what the results of a pipeline lack. It is immutable.
type Report struct {
	Results   []*weirv1.IncompleteResult // by name; empty if all are complete
	Operators []Operator                 // by ID
	inputs
}

// Operator counts the omissions of an operator that were neither repaired nor acknowledged.
type Operator struct {
	ID                               string
	DeadLetters, Late, Gaps, Skipped uint64
}

// inputs determine a report. The ledger and the census are nil until they have been read.
type inputs struct {
	version version
	layout  *layout // nil while nothing is missing, because it retains the job graph
	tally   omissions.Tally
	renames renames
	ledger  *ledger
	census  *census
}

type version struct {
	name                  string
	graph, spec, manifest catalog.Digest
	divergences           uint64
}

func versionOf(p *catalog.Pipeline) version {
	return version{p.Name, p.Current.Graph, p.Current.Spec, p.Job.Restore(), p.Divergences}
}

// layout is the part of a job graph that reports require.
type layout struct {
	*omissions.Flow
	graph         *jobgraph.Graph
	sinks         []string
	names         map[string]resultName // by operator ID
	notBackfilled []string
	maintained    []string // keyed and changelog sinks
}

type resultName struct{ kind, name string }

func layoutOf(g *jobgraph.Graph) *layout {
	l := &layout{Flow: omissions.NewFlow(g, view.Kind, sink.Kind), graph: g, names: map[string]resultName{}}
	for _, o := range g.Operators() {
		if c := physical.As[view.Config](o); c != nil {
			l.names[o.ID] = resultName{kindView, c.Name}
		} else if o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID) {
			l.names[o.ID] = resultName{kindSink, strings.TrimPrefix(o.ID, planner.SinkID(""))}
			l.sinks = append(l.sinks, o.ID)
			if pipelines.IsMaintainedSink(o) && !lineage.ConnectorOf(o).SinkCapabilities().Discards {
				l.maintained = append(l.maintained, o.ID)
			}
		}
		if o.Incomplete {
			l.notBackfilled = append(l.notBackfilled, o.ID)
		}
	}
	return l
}

func newReport(in inputs) *Report {
	r := &Report{inputs: in, Operators: in.operators()}
	if in.layout == nil {
		return r
	}
	results := map[resultName]*weirv1.IncompleteResult{}
	mark := func(ids []string, add func(*weirv1.IncompleteResult)) {
		for _, id := range ids {
			n, exists := in.layout.names[id]
			if !exists {
				continue
			}
			if results[n] == nil {
				results[n] = &weirv1.IncompleteResult{Pipeline: in.version.name, Kind: n.kind, Name: n.name}
			}
			add(results[n])
		}
	}
	for _, o := range r.Operators {
		mark(in.affected(o.ID, in.layout.Results), func(m *weirv1.IncompleteResult) {
			m.DeadLetters += o.DeadLetters
			m.InputGaps += o.Gaps
			m.SkippedMessages += o.Skipped
		})
		mark(in.affected(o.ID, in.layout.MainResults), func(m *weirv1.IncompleteResult) { m.LateRows += o.Late })
	}
	if in.ledger == nil || in.ledger.AcceptedSpec != in.version.spec {
		mark(in.layout.notBackfilled, func(m *weirv1.IncompleteResult) { m.NotBackfilled = true })
	}
	for _, id := range in.layout.maintained {
		if in.version.divergences > in.ledger.settledDivergences(id) {
			mark([]string{id}, func(m *weirv1.IncompleteResult) { m.Diverged = true })
		}
	}
	for _, m := range results {
		if causes := causesOf(m); causes != "" {
			m.Message = fmt.Sprintf("%s %s is incomplete: %s", m.GetKind(), m.GetName(), causes)
			r.Results = append(r.Results, m)
		}
	}
	slices.SortFunc(r.Results, compareResults)
	return r
}

func compareResults(a, b *weirv1.IncompleteResult) int {
	return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetKind(), b.GetKind()))
}

// affected returns the results that lack an operator's omissions. If nothing is known about it, that can be any result.
func (in *inputs) affected(operator string, downstream func(string) []string) []string {
	// An edit can make a result stop reading an invalid column, which does not restore its rows.
	if e, ok := in.tally[operator]; ok {
		if _, columns := deadletter.SplitOperator(operator); columns != nil || !in.layout.Has(operator) {
			return in.renames.apply(e.Results)
		}
	}
	if in.layout.Has(operator) {
		return downstream(operator)
	}
	return slices.Collect(maps.Keys(in.layout.names))
}

func (in *inputs) operators() (out []Operator) {
	stored := cmp.Or(in.census, &census{})
	ids := slices.AppendSeq(slices.Collect(maps.Keys(in.tally)), maps.Keys(stored.open))
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		e := in.tally[id]
		s := in.ledger.of(id, e)
		atLeast := minus(stored.open[id], minus(e.Retracted, stored.tally[id].Retracted))
		o := Operator{ID: id, DeadLetters: max(atLeast, minus(e.Rejected, e.Retracted+s.Letters)), Gaps: minus(e.Gaps, s.Gaps), Skipped: minus(e.Skipped, s.Skipped)}
		if !registry.Of(e.Kind).KeepsLateRows {
			o.Late = minus(e.Late, s.Late)
		}
		if o != (Operator{ID: id}) && !backfill.IsCopy(id) {
			out = append(out, o)
		}
	}
	return out
}

func causesOf(m *weirv1.IncompleteResult) string {
	var causes []string
	add := func(n uint64, noun string) {
		if n > 1 {
			noun += "s"
		}
		if n > 0 {
			causes = append(causes, fmt.Sprintf("%d %s", n, noun))
		}
	}
	add(m.GetDeadLetters(), "dead letter")
	add(m.GetLateRows(), "late row")
	add(m.GetInputGaps(), "input gap")
	add(m.GetSkippedMessages(), "skipped message")
	if m.GetNotBackfilled() {
		causes = append(causes, "changed without a backfill")
	}
	if m.GetDiverged() {
		causes = append(causes, "may have stale or missing rows after a restore or an update (run weir pipeline verify, and then add --repair and, if needed, --delete-extra)")
	}
	return strings.Join(causes, ", ")
}

// unknownReport returns the last report, which can be nil, with an entry that marks it as outdated.
func unknownReport(p *catalog.Pipeline, last *Report) *Report {
	r := *cmp.Or(last, &Report{})
	r.Results = append(slices.Clip(r.Results), &weirv1.IncompleteResult{Pipeline: p.Name, Unknown: true,
		Message: fmt.Sprintf("the results of pipeline %s may be incomplete: cannot read its counts from the object store", p.Name)})
	return &r
}
