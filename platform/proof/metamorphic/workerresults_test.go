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
	"github.com/weirstream/weir/platform/plan/lineage"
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
