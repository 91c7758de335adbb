package status

import (
	"maps"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// dropsLate reports whether an operator leaves late rows out of its results. A function only counts them.
func dropsLate(kind string) bool { return !registry.Of(kind).KeepsLateRows }

// eventTimeWarnings returns one status warning per operator that dropped late rows, and one per idle source.
func eventTimeWarnings(operators []*weirv1.OperatorStatus, tasks []cluster.TaskNumbers) (out []string) {
	warn := func(c diagnose.Cause) {
		out = append(out, strings.ToLower(c.Text[:1])+strings.TrimSuffix(c.Text[1:], ".")+"; "+c.Do)
	}
	for _, o := range operators {
		if o.GetLateRecords() > 0 && dropsLate(o.GetKind()) {
			named := jobgraph.Operator{ID: o.GetOperator(), Label: o.GetLabel(), Line: int(o.GetLine())}
			warn(diagnose.LateRows{Operator: named.Title(), Rows: o.GetLateRecords()}.Cause())
		}
	}
	idle := map[string]bool{}
	for i := range tasks {
		for k := range tasks[i].Operators {
			if o := &tasks[i].Operators[k]; o.Splits != nil && o.Splits.Idle && o.ID != planner.MessagesID {
				idle[o.ID] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(idle)) {
		warn(diagnose.IdleSourceCause(id))
	}
	return out
}

// lateRows returns the operators that dropped late rows, including those dropped before the pipeline last slept.
func (s *Service) lateRows(p *catalog.Pipeline) (out []diagnose.LateRows) {
	counted, tasks := s.live.before(p)
	if p.Job.State.HasTasks() {
		tasks = s.Options.Tasks.Tasks(p.UID, p.Job.Attempt)
	}
	counted = counted.with(tasks)
	for _, id := range slices.Sorted(maps.Keys(counted)) {
		if c := counted[id]; c.late > 0 && dropsLate(c.kind) {
			out = append(out, diagnose.LateRows{Operator: id, Rows: c.late})
		}
	}
	return out
}
