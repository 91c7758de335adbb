package definitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// backfillWait is how long OR REPLACE waits for its backfill, which continues afterward.
var backfillWait = backoff.Policy{Initial: 20 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: time.Hour}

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
	case len(name) > maxPipelineName:
		name = withDigest(name, name)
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
	if err := x.deploy.Options.Topics.CheckSpace(); err != nil {
		return err
	}
	_, existed := x.deploy.Catalog().PipelineNamed(x.namespace, s.pipeline)
	applied, err := x.apply(ctx, d, what, s)
	if err != nil {
		return x.locate(d, s, err)
	}
	for _, w := range applied.GetWarnings() {
		x.out.Notes = append(x.out.Notes, strings.TrimSuffix(w.GetMessage()+"; "+w.GetHint(), "; "))
	}
	switch {
	case applied.GetPipeline() == nil:
		x.report("%s is unchanged", what)
	case !existed:
		x.report("created %s", what)
		x.warnOfOtherWriters(ctx, applied.GetPipeline().GetUid())
	default:
		if err := x.awaitBackfill(ctx, applied.GetPipeline().GetUid()); err != nil {
			return fmt.Errorf("replace %s: %w", what, err)
		}
		x.out.Notes = append(x.out.Notes, s.notes...)
		x.report("changed %s", what)
	}
	return nil
}

// apply returns an empty response if the pipeline already matches the script.
func (x *execution) apply(ctx context.Context, d *frontend.Definition, what string, s *script) (*weirv1.ApplyPipelineResponse, error) {
	release, err := x.claim(s.pipeline)
	if err != nil {
		return nil, err
	}
	defer release()
	p, exists := x.deploy.Catalog().PipelineNamed(x.namespace, s.pipeline)
	if !exists {
		return x.deploy.Apply(ctx, &weirv1.ApplyPipelineRequest{Namespace: x.namespace, File: s.text, AllowDuplicates: true, AllowDroppedState: d.Force}) // createPipeline has checked for duplicates
	}
	if d.Replace {
		if p, err = x.cancelOtherBackfill(ctx, d, p, s); err != nil {
			return nil, err
		}
	}
	current, err := x.owned(ctx, d, p)
	if err != nil {
		return nil, err
	}
	if s.notes, err = x.keepIndexes(ctx, current, s); err != nil {
		return nil, err
	}
	if current.heading == s.heading && !d.Force {
		if same, err := x.deploy.Matches(ctx, x.namespace, s.text); same || err != nil {
			x.warnUnlessRunning(p)
			return &weirv1.ApplyPipelineResponse{}, err
		}
	}
	if !d.Replace {
		return nil, reject(d.Name(), "use CREATE OR REPLACE "+strings.ToUpper(d.Kind), "%s already exists with a different definition", what)
	}
	out, err := x.deploy.Redefine(ctx, &weirv1.ApplyPipelineRequest{Namespace: x.namespace, File: s.text, Cascade: d.Cascade, Backfill: d.Force, AllowDroppedState: d.Force})
	if hint, ok := problem.HintOf(err); ok && errors.Is(err, pipelines.ErrRefused) && !d.Force {
		err = problem.Hint(err, "%s; in a statement, FORCE before AS means --backfill --allow-dropped-state", hint)
	}
	return out, err
}

// warnOfOtherWriters adds a note if another pipeline writes to the destination of a new one.
func (x *execution) warnOfOtherWriters(ctx context.Context, uid string) {
	p, ok := x.deploy.Catalog().Pipeline(uid)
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

// cancelOtherBackfill cancels the backfill of an earlier OR REPLACE with another statement. It returns the pipeline that has
// the name afterward.
func (x *execution) cancelOtherBackfill(ctx context.Context, d *frontend.Definition, p *catalog.Pipeline, s *script) (*catalog.Pipeline, error) {
	next, ok := x.deploy.Catalog().Successor(p)
	if !ok {
		return p, nil
	}
	pending, err := x.owned(ctx, d, next)
	if err != nil || pending.heading == s.heading {
		return p, err
	}
	if _, _, err := x.deploy.PlanFile(ctx, x.namespace, s.text); err != nil { // an invalid statement changes nothing
		return nil, err
	}
	if err := x.cancelBackfill(ctx, next); err != nil {
		return nil, err
	}
	return x.deploy.Find("replace", x.namespace, s.pipeline)
}

// awaitBackfill waits until a pipeline has replaced its predecessor, if it has one. It deletes a backfill that fails.
func (x *execution) awaitBackfill(ctx context.Context, uid string) error {
	for retry := backfillWait.Start(); ; {
		switch p, ok := x.deploy.Catalog().Pipeline(uid); {
		case !ok:
			return problem.Refuse(catalog.ErrConflict, "the backfill was canceled")
		case p.Succeeds == nil:
			return x.deploy.AwaitDifferences(ctx, p)
		case p.Job.State == catalog.JobFailed:
			cause := cmp.Or(p.Job.Error, &catalog.JobError{}).Text
			return errors.Join(problem.Refuse(pipelines.ErrRefused, "the backfill failed, and the previous definition remains: %s", cause), x.cancelBackfill(ctx, p))
		case !retry.Wait(ctx):
			return problem.Hint(fmt.Errorf("the backfill continues in pipeline %s: %w", p.Name, cmp.Or(context.Cause(ctx), context.DeadlineExceeded)),
				"repeat the statement to wait for it, or run weir pipeline status %s", p.Name)
		}
	}
}
