package metamorphic

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// compare checks the dead letters, and the contents of all views and sinks.
func (r *workerRun) compare() *failure {
	if f := r.checkDeadLetters(); f != nil {
		return f
	}
	ev := r.c.Evaluator(time.Now(), functions())
	ev.Events = append(ev.Events, r.deletions...)
	isFinished := !r.readsStream() && !slices.ContainsFunc(r.c.Queries, func(q scenario.Query) bool { return q.Output == scenario.View })
	for i, q := range r.c.Queries {
		name := names.Output(i)
		changes := r.destination(name).written()
		if q.Output == scenario.View {
			changes = r.viewRows(name)
		}
		got, f := contents(q, changes)
		if isStale := q.ReadsClock() && (r.frozen || isFinished); f == nil && q.Specified(ev) && !isStale {
			f = compareRows(name, q.Relation.Types, got, q.Rows(ev))
		}
		if f != nil && !(q.Approximate && strings.Contains(r.warnings, "TTL")) {
			return f
		}
		if q.Output == scenario.Result && q.Relation.Op == model.Sort && !model.IsSorted(got, q.Relation.Order) {
			return failf("wrong order", "%.1000s", fmt.Sprint(got))
		}
	}
	return cmp.Or(r.checkStateIsBounded(), r.checkViewsExpire(), r.checkViewsAreFinal())
}

// readsStream reports whether the job has an unbounded source. Without one or a view, it finishes, and its sinks no longer
// change.
func (r *workerRun) readsStream() bool {
	for _, o := range r.graph.Operators() {
		if options := lineage.ConnectorOf(o).Options; o.Kind == source.Kind && options["topic"] != nil && options["bounded"] != true {
			return true
		}
	}
	return false
}

// checkDeadLetters requires one dead letter per source for each invalid record, and no others unless a row can fail.
func (r *workerRun) checkDeadLetters() *failure {
	canFail := slices.ContainsFunc(r.c.Queries, func(q scenario.Query) bool {
		return q.Relation.CanFail() || q.Output == scenario.UpsertSink // an intermediate key can be NULL
	})
	field := func(row model.Row, name string) model.Value { return row[deadletter.Schema.Index(name)] }
	undecodable, open := map[[2]string]int{}, 0
	for _, letter := range r.destination(planner.DeadLetterTopic(names.Pipeline())).written() {
		key, _ := field(letter.Row, "key").(model.Binary)
		if id, closes := deadletter.ErrorID([]byte(key), field(letter.Row, "decoded") == true); closes {
			open--
		} else if id != "" {
			open++
		}
		if field(letter.Row, "decoded") == false {
			undecodable[[2]string{field(letter.Row, "operator").(string), field(letter.Row, "topic").(string)}]++
		} else if reason := field(letter.Row, "reason").(string); !canFail {
			return failf("dead letter: "+generatedNames.ReplaceAllString(reason, "#"), "%s: %s", field(letter.Row, "operator"), reason)
		}
	}
	// An edit can split an operator that two queries share, or move a condition, and expired state loses changes.
	edited := slices.ContainsFunc(r.c.Steps, func(s scenario.Step) bool { return s.Action == scenario.Respell || s.Action == scenario.Forget })
	if open < 0 && !edited && r.c.Options.TTL == "" {
		return failf("unmatched retraction of an error", "%d more errors were closed than opened", -open)
	}
	for source, n := range undecodable {
		if n != r.bad[source[1]] {
			return failf("wrong number of dead letters", "%s has %d, want %d", source[0], n, r.bad[source[1]])
		}
	}
	return nil
}

type viewLoader struct{ *view.Reader }

func (l viewLoader) Load(e state.Entry) error { return l.Add(&e) }

// viewRows reads a view from the last checkpoint, as a query does.
func (r *workerRun) viewRows(name string) (rows []change) {
	for _, o := range r.graph.Operators() {
		var config view.Config
		if o.Kind != view.Kind || json.Unmarshal(o.Config, &config) != nil || config.Name != name {
			continue
		}
		stored := schema.MustParse(o.Inputs[0])
		var columns []string
		for _, c := range config.Columns {
			columns = append(columns, c.Name)
		}
		wanted, err := stored.Project(columns...)
		if err != nil {
			r.t.Fatal(err)
		}
		reader, err := view.NewReader(&config, stored, o.Key[0], wanted, time.Now().UnixMicro(), func(b *batch.Batch) error {
			defer b.Release()
			rows = append(rows, changesOf(b)...)
			return nil
		})
		if err == nil {
			err = snapshot.Restore(r.t.Context(), r.Blobs, r.Last, o.ID, snapshot.AllGroups(), viewLoader{reader})
		}
		if err != nil || reader.Flush() != nil {
			r.t.Fatal(err)
		}
	}
	return rows
}
