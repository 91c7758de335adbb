package tables

import (
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// report describes a change set that was applied.
func (d *drafts) report(objects []*weirv1.ObjectChange) *weirv1.DefineTablesResponse {
	out := &weirv1.DefineTablesResponse{Done: d.done}
	for _, o := range objects {
		what := o.GetKind() + " " + o.GetName()
		switch outcome := o.GetOutcome(); {
		case outcome == weirv1.ObjectChange_OUTCOME_UNCHANGED: // only planning completes a definition, so it may have looked changed
			for i, line := range out.GetDone() {
				if line == "changed "+what {
					out.Done[i] = what + " is unchanged"
				}
			}
		case outcome == weirv1.ObjectChange_OUTCOME_REBUILT:
			out.Done = append(out.Done, "rebuilt "+what)
		case o.GetDependent():
			out.Done = append(out.Done, "updated "+what)
		}
		for _, w := range o.GetWarnings() {
			out.Notes = append(out.Notes, w.GetMessage())
		}
	}
	return out
}

// explain returns the error for the first refusal of a change set.
func (d *drafts) explain(refused *weirv1.ObjectChange, objects []*weirv1.ObjectChange) error {
	if refused.GetDependent() {
		return d.explainDependents(objects)
	}
	kind := refused.GetKind()
	if kind == catalog.ObjectPipeline {
		return problem.Refuse(catalog.ErrConflict, "%s", refused.GetProblems()[0].GetMessage())
	}
	if kind == frontend.KindView {
		kind = catalog.ObjectTable
	}
	by, bad := d.changed[catalog.ObjectOf(kind, refused.GetName())].by, &pipelines.ProblemsError{}
	for _, p := range refused.GetProblems() {
		problem := pipelinespec.Problem{Pos: pipelinespec.Pos{Line: int(p.GetLine()), Column: int(p.GetColumn())}, Message: p.GetMessage(), Hint: p.GetHint()}
		if problem.Pos.Line == 0 {
			problem.Pos = sqlfile.Position(d.script.SQL.Text, by.Statement.At())
		}
		if by.Verb == "ALTER" {
			problem.Message = "after this change: " + problem.Message
		}
		bad.Problems = append(bad.Problems, problem)
	}
	return bad
}

func (d *drafts) explainDependents(objects []*weirv1.ObjectChange) error {
	hint := "change or drop the dependents first; or add CASCADE (for a view, before AS), and replace them afterward"
	if !slices.ContainsFunc(d.order, func(o catalog.Object) bool { return d.changed[o].by.Verb != "DROP" }) {
		hint = "drop the dependents first, or add CASCADE"
	}
	return problem.Hint(problem.Refuse(catalog.ErrInUse, "the change would break %s", changesets.BrokenDependents(objects)), "%s", hint)
}
