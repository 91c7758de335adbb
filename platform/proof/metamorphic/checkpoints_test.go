package metamorphic

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

// outcome is how a result was compared at a checkpoint, or why it was not.
type outcome string

// The classes of outcomes.
const (
	compared outcome = "compared: "
	outside  outcome = "outside the contract: "
	excluded outcome = "not compared: "
)

const (
	atPositions  = compared + "at the positions"
	atWatermarks = compared + "at the watermarks, which hold back nothing"
	heldBack     = compared + "at the watermarks, which hold back rows"
	beforeEnd    = compared + "with no rows, before the end of a batch job's input"
	upperBound   = compared + "only with an upper bound, in an unfinished batch job"

	expiring     = outside + "TTL"
	readsClock   = outside + "current time"
	droppedState = outside + "dropped state"
	unpublished  = outside + "sink before publication"
	reordered    = outside + "changelog without record keys"
	pendingCalls = outside + "rows wait for an endpoint"

	unfinishedBatch = excluded + "updating result of an unfinished batch job"
	unreadValues    = excluded + "VALUES has not been read"
	unevenSources   = excluded + "two sources of a topic have different positions"
	unevenTasks     = excluded + "the tasks of an operator have different watermarks"
	unusedOverflow  = excluded + "a value has overflowed that the result may not require"
	tooManyResults  = excluded + "too many legal results"
)

// maxLegalResults limits the search for the legal result that an output has.
const maxLegalResults = 256

// logCheckpoints logs the number of results with each outcome.
func logCheckpoints(t *testing.T, reached map[string]int) {
	totals := map[outcome]int{}
	for _, class := range []outcome{compared, excluded, outside} {
		for _, name := range slices.Sorted(maps.Keys(reached)) {
			if strings.HasPrefix(name, string(class)) {
				totals[class] += reached[name]
				t.Logf("%7d %s", reached[name], name)
			}
		}
	}
	inside := totals[compared] + totals[excluded]
	percent := func(of int) float64 { return 100 * float64(totals[compared]) / float64(max(of, 1)) }
	t.Logf("%d results were compared at checkpoints: %.1f%% of those inside the contract, and %.1f%% of all",
		totals[compared], percent(inside), percent(inside+totals[outside]))
}

// compareCheckpoint compares each view and sink with its query at the positions and watermarks of the last checkpoint.
func (r *workerRun) compareCheckpoint(published bool) *failure {
	o := r.c.Options
	for i, q := range r.c.Queries {
		var how outcome
		var f *failure
		switch {
		case o.TTL == scenario.ShortTTL || o.TTL == scenario.LongTTL:
			how = expiring
		case q.ReadsClock():
			how = readsClock
		case slices.ContainsFunc(r.c.Steps, func(s scenario.Step) bool { return s.Action == scenario.Forget }):
			how = droppedState
		case r.c.OmitsKeys(scenario.UpdatingTable) && q.Relation.Contains(r.scansChangelog):
			how = reordered
		case !published && q.Output != scenario.View:
			how = unpublished
		default:
			how, f = r.compareOutput(names.Output(i), q)
		}
		if f != nil {
			return failf(f.symptom+" at a checkpoint", "%s", f.details)
		}
		r.reached(string(how))
	}
	return nil
}

func (r *workerRun) scansChangelog(n *model.Relation) bool {
	return n.Op == model.Scan && r.c.Tables[n.Table].Form == model.Changelog
}

func (r *workerRun) compareOutput(name string, q scenario.Query) (outcome, *failure) {
	changes := r.destination(name).written()
	fresh := changes[r.compared[name]:]
	if r.compared[name] = len(changes); q.Output == scenario.View {
		changes = r.viewRows(name)
	}
	got, f := contents(q, changes)
	if f != nil {
		return "", f
	}
	output := outputNode(physical.LoadPlan(r.graph), name)
	at, obstacle := r.progressOf(output)
	if obstacle == unfinishedBatch && r.awaitsEnd(output) {
		return beforeEnd, compareRows(name, q.Relation.Types, got, nil)
	}
	if obstacle == unfinishedBatch && !output.Inputs[0].Changelog {
		return upperBound, checkSubset(name, q.Relation.Types, got, r.c.Evaluator(time.Now(), functions()).Rows(q.Relation))
	}
	if obstacle != "" {
		return obstacle, nil
	}
	how, f := r.compareAt(at, name, q, got)
	// A non-deterministic call, which is in a shared node, can prevent consolidation.
	isPure := !q.Relation.Contains(func(r *model.Relation) bool { return r.Shared })
	if f == nil && !r.unpublished && r.c.Options.TTL == "" && (at.hasEquijoin && isPure || output.Stored.NetChanges != nil) {
		f = checkNetChanges(q, fresh, got)
	}
	return how, f
}

// compareAt requires that an output has one of the legal results. A failure describes the first of them.
func (r *workerRun) compareAt(at progress, name string, q scenario.Query, got []model.Row) (outcome, *failure) {
	ev, tried := r.evaluatorAt(at.positions), 0
	differences := func(want []model.Row) *failure {
		return compareRows(name, q.Relation.Types, got, storedRows(q, want, got))
	}
	var first *failure
	for want := range ev.ResultsAt(q.Relation, at.Progress) {
		switch f := differences(want); {
		case f == nil && len(at.Waits) == 0:
			return atPositions, nil
		case f == nil && differences(ev.Rows(q.Relation)) == nil:
			return atWatermarks, nil
		case f == nil:
			return heldBack, nil
		case first == nil:
			first = f
		}
		if tried++; tried == maxLegalResults {
			return tooManyResults, nil
		}
	}
	if !ev.RequiresOverflows(q.Relation) {
		return unusedOverflow, nil
	}
	return "", failf(first.symptom, "after %d of %d events, at %+v, with %d legal results: %s", len(ev.Events), len(r.stored), at, tried, first.details)
}

// storedRows returns what a destination keeps of a result. An upsert sink rejects NULL keys, and keeps one row per key. Unless
// their order is defined, that can be any row, so the one in got is preferred.
func storedRows(q scenario.Query, result, got []model.Row) []model.Row {
	if q.Output != scenario.UpsertSink {
		return result
	}
	actual, kept := map[string]model.Row{}, map[string]model.Row{}
	for _, row := range got {
		actual[model.Key(row.Pick(q.Key))] = row
	}
	for _, row := range result {
		key := row.Pick(q.Key)
		if id := model.Key(key); !slices.Contains(key, nil) && (q.Ordered || actual[id] == nil || kept[id] == nil || isClose(q.Relation.Types, actual[id], row)) {
			kept[id] = row
		}
	}
	return slices.Collect(maps.Values(kept))
}

// checkSubset requires that each row of an append-only output is in the final result.
func checkSubset(name string, types []model.Type, got, final []model.Row) *failure {
	final = slices.Clone(final)
	for _, row := range got {
		i := slices.IndexFunc(final, func(other model.Row) bool { return isClose(types, row, other) })
		if i < 0 {
			return failf("wrong rows", "%s has the surplus row %.400s", name, model.Key(row))
		}
		final = slices.Delete(final, i, i+1)
	}
	return nil
}

// checkNetChanges requires that a checkpoint of a join inserts only rows that are in its result.
func checkNetChanges(q scenario.Query, changes []change, result []model.Row) *failure {
	retracts := slices.ContainsFunc(changes, func(c change) bool { return c.Retracts })
	if !retracts || !q.Relation.Has(model.Join, model.Exists, model.Subquery) {
		return nil
	}
	present := map[string]bool{}
	for _, row := range result {
		present[model.Key(row)] = true
	}
	for _, c := range changes {
		if !c.Retracts && !present[model.Key(c.Row)] {
			return failf("intermediate row", "%.400s", model.Key(c.Row))
		}
	}
	return nil
}

func topicOf(n *physical.Node) string {
	topic, _ := lineage.ConnectorOf(n.Stored).Options["topic"].(string)
	return path.Base(topic)
}

func outputNode(p *physical.Plan, name string) *physical.Node {
	return p.Nodes[slices.IndexFunc(p.Nodes, func(n *physical.Node) bool {
		c, _ := n.Config.(view.Config)
		return c.Name == name || n.Kind == sink.Kind && topicOf(n) == name
	})]
}
