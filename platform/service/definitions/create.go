package definitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func checkName(d *frontend.Definition, name string) error {
	if pipelinespec.ValidName(name) {
		return nil
	}
	return reject(d.Name(), fmt.Sprintf("use up to %d letters, digits, _ and -, starting with a letter", pipelinespec.MaxNameBytes), "invalid %s name %q", d.Kind, name)
}

// pipelineOfView returns the pipeline that maintains a view, or nil.
func (s Inventory) pipelineOfView(ctx context.Context, namespace, name string) (*catalog.Pipeline, error) {
	views, err := s.Pipelines.Views(ctx, namespace)
	for i := range views {
		if views[i].Name == name {
			return views[i].Pipeline, nil
		}
	}
	return nil, err
}

func (x *execution) createView(ctx context.Context, d *frontend.Definition) error {
	v, name := d.Statement.(*syntax.CreateView), d.Name().Text
	what := d.Kind + " " + name
	p, err := x.pipelineOfView(ctx, x.namespace, name)
	switch err := cmp.Or(checkName(d, name), err); {
	case err != nil:
		return err
	case p != nil && d.Conditional:
		x.report("%s already exists", what)
		return nil
	case p != nil:
		name = p.Name
	default:
		if name, err = x.pipelineNameFor(ctx, name); err != nil {
			return err
		}
	}
	s, err := x.scriptOf(d, name, v.String(), len(v.Text))
	if err != nil {
		return err
	}
	return x.deployScript(ctx, d, what, s)
}

func (x *execution) createPipeline(ctx context.Context, d *frontend.Definition) error {
	at, name := d.Statement.At(), d.Name().Text
	if named, ok := d.Statement.(*syntax.CreatePipeline); ok {
		at = named.Insert.At()
	} else {
		name = x.insertName(name, x.input.SQL.Text[at.From:at.To])
	}
	if err := checkName(d, name); err != nil {
		return err
	}
	switch p, exists := x.deploy.Catalog().PipelineNamed(x.namespace, name); {
	case exists && d.Conditional:
		x.report("pipeline %s already exists", name)
		return nil
	case exists && d.Verb == "INSERT" && !pipelines.Runs(p):
		return reject(d.Statement, "to insert the rows again, name a new pipeline with CREATE PIPELINE name AS INSERT …", "pipeline %s has already run this statement, and is %s", name, p.Shown())
	}
	s, err := x.scriptOf(d, name, x.input.SQL.Text[at.From:at.To], at.To-at.From)
	if err != nil {
		return err
	}
	if _, exists := x.deploy.Catalog().PipelineNamed(x.namespace, name); !exists && d.Verb == "INSERT" && !x.namesPipeline() {
		other, dropped, err := x.deploy.SameInsert(ctx, x.namespace, s.text)
		if err != nil {
			return x.locate(d, s, err)
		}
		if dropped {
			return reject(d.Statement, "to insert the rows anyway, name the pipeline with CREATE PIPELINE name AS INSERT …",
				"a dropped pipeline has already appended rows from the same source to this destination, so they could be duplicated")
		}
		if other != "" {
			return reject(d.Statement, "to replace it, use CREATE OR REPLACE PIPELINE; to run both, name this one with CREATE PIPELINE name AS INSERT …",
				"pipeline %s already writes from the same source to this destination, so its rows could be duplicated", other)
		}
	}
	return x.deployScript(ctx, d, "pipeline "+name, s)
}

func (x *execution) namesPipeline() bool {
	for _, l := range x.locals {
		if set, ok := l.Statement.(*syntax.Set); ok && set.Option.Key == nameSetting {
			return true
		}
	}
	return false
}

// insertName names the pipeline of a plain INSERT. The default depends only on the statement, so a retry writes no duplicates.
func (x *execution) insertName(table, statement string) string {
	name := "insert_" + table
	if !pipelinespec.ValidName(name) {
		name = "insert"
	}
	name = strings.ReplaceAll(withDigest(name, statement), "-", "_") // it requires no quotes
	for _, l := range x.locals {
		if set, ok := l.Statement.(*syntax.Set); ok && set.Option.Key == nameSetting {
			name = sqlfile.PipelineName([]syntax.Statement{set})
		}
	}
	return name
}

// deployScript creates or replaces the pipeline of a statement. It returns when queries see the new definition.
func (x *execution) deployScript(ctx context.Context, d *frontend.Definition, what string, s *script) error {
	r := &changesets.Request{Basis: x.deploy.Catalog(), Cascade: d.Cascade, Statement: &deploy.Statement{Backfills: true, Force: d.Force, Cascade: d.Cascade}}
	p, exists := r.Basis.PipelineNamed(x.namespace, s.pipeline)
	if exists {
		if err := x.prepareReplacement(ctx, d, what, p, s, r); err != nil {
			return x.locate(d, s, err)
		}
	}
	done := len(x.out.GetDone())
	switch outcome, err := x.change(ctx, s, r); {
	case err != nil:
		return x.locate(d, s, err)
	case outcome == weirv1.ObjectChange_OUTCOME_UNCHANGED:
		x.warnUnlessRunning(p)
		what += " is unchanged"
	case exists:
		x.out.Notes, what = append(x.out.Notes, s.notes...), "changed "+what
	default:
		x.warnOfOtherWriters(ctx, s.pipeline)
		what = "created " + what
	}
	x.out.Done = slices.Insert(x.out.Done, done, what) // before its dependents
	return nil
}

// prepareReplacement completes the script and the request for a pipeline that exists.
func (x *execution) prepareReplacement(ctx context.Context, d *frontend.Definition, what string, p *catalog.Pipeline, s *script, r *changesets.Request) error {
	current, err := x.owned(ctx, d, p)
	if err != nil {
		return err
	}
	if r.Statement.Edits = current.heading != s.heading; !d.Replace {
		if r.Unchanged = reject(d.Name(), "use CREATE OR REPLACE "+strings.ToUpper(d.Kind), "%s already exists with a different definition", what); r.Statement.Edits {
			return r.Unchanged
		}
	}
	if s.notes, err = x.keepIndexes(ctx, current, s); err != nil || !d.Replace {
		return err
	}
	next, ok := r.Basis.Successor(p)
	if !ok {
		return nil
	}
	if pending, err := x.storedScript(ctx, next); err != nil || pending.heading == s.heading {
		return err
	}
	if _, _, err := x.deploy.PlanFile(ctx, x.namespace, s.text); err != nil { // an invalid statement changes nothing
		return err
	}
	return x.cancelReplacement(ctx, p, current)
}

// change applies the script of a statement in a change set, and reports what has happened to its dependents.
func (x *execution) change(ctx context.Context, s *script, r *changesets.Request) (outcome weirv1.ObjectChange_Outcome, err error) {
	var script *frontend.Script
	if err := x.deploy.Metered(ctx, x.namespace, func(meter *budget.Meter) error {
		script = frontend.ParseSQL(meter, s.text)
		return script.SQL.Stopped
	}); err != nil {
		return outcome, err
	}
	r.Namespace, r.Pipelines = x.namespace, []project.Pipeline{{Name: s.pipeline, Script: script}}
	objects, err := x.changes.Define(ctx, r)
	if err != nil {
		return outcome, err
	}
	if changesets.Refusal(objects) != nil {
		return outcome, changesets.PipelineRefusal(s.pipeline, objects, "change or drop the readers first, or add CASCADE before AS and replace them afterward")
	}
	for _, o := range objects {
		for _, w := range o.GetWarnings() {
			x.out.Notes = append(x.out.Notes, strings.TrimSuffix(w.GetMessage()+"; "+w.GetHint(), "; "))
		}
		switch {
		case !o.GetDependent():
			outcome = o.GetOutcome()
		case o.GetOutcome() == weirv1.ObjectChange_OUTCOME_REBUILT:
			x.report("rebuilt %s %s", o.GetKind(), o.GetName())
		case o.GetOutcome() == weirv1.ObjectChange_OUTCOME_UPDATED:
			x.report("updated %s %s", o.GetKind(), o.GetName())
		}
	}
	return outcome, nil
}

// warnOfOtherWriters adds a note if another pipeline writes to the destination of a new one.
func (x *execution) warnOfOtherWriters(ctx context.Context, name string) {
	p, ok := x.deploy.Catalog().PipelineNamed(x.namespace, name)
	if !ok {
		return
	}
	g, err := x.deploy.Graph(ctx, p)
	if err == nil && pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		if o.Kind != sink.Kind || planner.IsDeadLetters(o.ID) {
			return false
		}
		shared, _ := x.deploy.SharesDestination(ctx, p, o) // the statement has succeeded regardless
		return shared
	}) {
		x.out.Notes = append(x.out.Notes, "another pipeline writes to the same destination; SHOW PIPELINES lists them")
	}
}

func (x *execution) warnUnlessRunning(p *catalog.Pipeline) {
	if !pipelines.Runs(p) && p.Job.State != catalog.JobFinished {
		x.out.Notes = append(x.out.Notes, fmt.Sprintf("pipeline %s is %s; run weir pipeline resume %[1]s, or add FORCE before AS to rebuild it", p.Name, p.Shown()))
	}
}

// cancelReplacement cancels the backfill that an earlier statement has started for a pipeline. It leaves the change set of a project
// or of another object running, in which the pipeline is only a dependent.
func (x *execution) cancelReplacement(ctx context.Context, p *catalog.Pipeline, current *stored) error {
	state := x.deploy.Catalog()
	next, ok := state.Successor(p)
	if !ok {
		return nil
	}
	set, ok := state.ChangeSet(x.namespace, next.Succeeds.ChangeSet)
	if !ok { // weir pipeline has started it
		return x.cancelBackfill(ctx, next)
	}
	pending, err := x.storedScript(ctx, next)
	if err != nil || set.Project != "" || pending.heading == current.heading && set.Members+len(set.Switch.Tables)+len(set.Switch.Pipelines) > 1 {
		return err
	}
	if _, err = x.changes.Cancel(ctx, &weirv1.CancelChangeSetRequest{Namespace: x.namespace, Id: set.ID}); errors.Is(err, catalog.ErrConflict) {
		return errReplaced(p)
	}
	return err
}
