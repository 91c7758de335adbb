package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/cron"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of requests to workflows.
const (
	MaxTimelineSteps = 250
	MaxStartDelay    = 10 * 366 * 24 * time.Hour
	// startTimeout is the least time that a start waits for its checkpoint.
	startTimeout = 30 * time.Second
)

// runTarget checks the message of a start or a signal.
func (g *Gateway) runTarget(ctx context.Context, verb, namespace string, m *weirv1.FunctionMessage, key string) (*workflowTarget, error) {
	what := verb + " workflow " + addressText(m)
	if err := cmp.Or(checkMessage(what, m), checkKey(what, key)); err != nil {
		return nil, err
	}
	t, err := g.workflowAt(ctx, verb, namespace, functions.Address{Type: m.GetType(), ID: m.GetId()})
	if err == nil && !t.HasRuns {
		err = problem.Hint(problem.Refuse(catalog.ErrConflict, "%s: its module was built with an earlier SDK", what), "build and deploy the module again, or use weir function send")
	}
	return t, err
}

// SignalWorkflow stores a signal.
func (g *Gateway) SignalWorkflow(ctx context.Context, r *weirv1.SignalWorkflowRequest) (*weirv1.SignalWorkflowResponse, error) {
	m := r.GetMessage()
	t, err := g.runTarget(ctx, "signal", r.GetNamespace(), m, r.GetIdempotencyKey())
	if err != nil {
		return nil, err
	}
	c := &functions.RunCommand{Signal: true, Typename: typenameOf(m), Null: m.Value == nil}
	if !slices.Contains(t.Signals, c.Typename) {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: it does not declare the signal %q", t.what, c.Typename), "its signals are: %s", cmp.Or(strings.Join(t.Signals, ", "), "none"))
	}
	if key := r.GetIdempotencyKey(); key != "" {
		c.Key = keyToken(fmt.Sprintf("signal %q %s", c.Typename, key))
	}
	return &weirv1.SignalWorkflowResponse{}, g.command(ctx, t, functions.EncodeWithValue(c, m.GetValue()), functions.CallID{})
}

func (g *Gateway) startCommand(t *workflowTarget, r *weirv1.StartWorkflowRequest) (*functions.RunCommand, error) {
	m, now := r.GetMessage(), g.options.Clock()
	c := &functions.RunCommand{
		Key: keyToken("start " + cmp.Or(r.GetIdempotencyKey(), token())), Typename: typenameOf(m), Null: m.Value == nil,
		Cron: r.GetCron(), TimeZone: r.GetTimeZone(), Reuse: r.GetReuse(),
	}
	switch {
	case slices.Contains(t.Signals, c.Typename):
		return nil, fmt.Errorf("the type name %s is that of a signal", c.Typename)
	case r.GetAt() != nil && r.GetDelayMs() != 0:
		return nil, errors.New("a time and a delay are mutually exclusive")
	case r.GetAt().AsTime().Sub(now) > MaxStartDelay || r.GetDelayMs() > uint64(MaxStartDelay.Milliseconds()):
		return nil, errors.New("the start is more than ten years ahead")
	case c.Cron == "" && c.TimeZone != "":
		return nil, errors.New("a time zone requires a cron expression")
	case r.GetAt().AsTime().After(now):
		c.At = r.GetAt().AsTime().UnixMicro()
	case r.GetDelayMs() != 0:
		c.At = now.UnixMicro() + int64(r.GetDelayMs())*1000
	}
	if c.Cron == "" {
		return c, nil
	}
	schedule, err := cron.Parse(c.Cron, c.TimeZone)
	if err != nil {
		return nil, err
	}
	if _, ok := schedule.Next(now); !ok {
		return nil, fmt.Errorf("the cron expression %q matches no date", c.Cron)
	}
	return c, nil
}

// StartWorkflow starts a run unless its ID has one, and responds after the checkpoint that contains the run.
func (g *Gateway) StartWorkflow(ctx context.Context, r *weirv1.StartWorkflowRequest) (*weirv1.StartWorkflowResponse, error) {
	t, err := g.runTarget(ctx, "start", r.GetNamespace(), r.GetMessage(), r.GetIdempotencyKey())
	if err != nil {
		return nil, err
	}
	c, err := g.startCommand(t, r)
	if err != nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "%s: %w", t.what, err)
	}
	if p := t.pipeline; p.Desired != catalog.DesiredRunning || p.Job.State == catalog.JobFailed {
		return nil, problem.Hint(problem.Refuse(ErrNotRunning, "%s: pipeline %s is %s", t.what, p.Name, p.Job.State), "run weir pipeline resume %s", p.Name)
	}
	end, err := g.watchEnd(ctx, t, r.GetWaitMs())
	if err != nil {
		return nil, err
	}
	defer end.close()
	w, err := g.start(ctx, t, functions.EncodeWithValue(c, r.GetMessage().GetValue()), max(startTimeout, time.Until(end.deadline)))
	if err != nil {
		return nil, err
	}
	created := w.Run.Key == c.Key
	if w, err = end.await(ctx, w); err != nil {
		return nil, err
	}
	return &weirv1.StartWorkflowResponse{Created: created, Workflow: w.Message()}, nil
}

// start requires that the gateway follows the pipeline's replies.
func (g *Gateway) start(ctx context.Context, t *workflowTarget, command []byte, timeout time.Duration) (workflows.Workflow, error) {
	call := functions.CallID{Way: functions.Committed, Gateway: g.id, Call: token()}
	w, err := g.wait(committedPrefix + call.Call)
	if err != nil {
		return workflows.Workflow{}, err
	}
	defer g.give(committedPrefix+call.Call, w)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := g.command(ctx, t, command, call); err != nil {
		return workflows.Workflow{}, err
	}
	select {
	case a := <-w.answers:
		return t.runOf(&a)
	case <-ctx.Done():
		return workflows.Workflow{}, g.failed(ctx, t.what, t.pipeline, timeout, ctx.Err())
	}
}

func (t *workflowTarget) runOf(a *answer) (w workflows.Workflow, err error) {
	switch w = (workflows.Workflow{Description: &workflow.Description{}, Address: t.address, Pipeline: t.pipeline.Name}); {
	case a.err != nil:
		return w, a.err
	case a.reply.Typename != functions.RunTypename:
		return w, fmt.Errorf("%s: %w: %s", t.what, ErrRefused, a.reply.Value)
	}
	w.Run, w.Result, err = functions.DecodeWithValue[functions.Run](a.reply.Value)
	return w, err
}

// GetWorkflow describes the workflow of an ID, optionally after waiting for its end.
func (g *Gateway) GetWorkflow(ctx context.Context, r *weirv1.GetWorkflowRequest) (*weirv1.GetWorkflowResponse, error) {
	t, err := g.workflowAt(ctx, "get", r.GetNamespace(), functions.Address{Type: r.GetType(), ID: r.GetId()})
	if err != nil {
		return nil, err
	}
	if r.GetSteps() > MaxTimelineSteps {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: %d steps exceed the limit of %d", t.what, r.GetSteps(), MaxTimelineSteps), "query the table weir_workflow_steps")
	}
	var ended *workflows.Workflow
	if r.GetWaitMs() > 0 {
		if ended, err = g.awaitRun(ctx, t, r.GetWaitMs()); err != nil {
			return nil, err
		}
	}
	if ended != nil && r.GetSteps() == 0 {
		return &weirv1.GetWorkflowResponse{Workflow: ended.Message()}, nil
	}
	found, err := g.readWorkflow(ctx, t, int(r.GetSteps()))
	if err != nil {
		return nil, err
	}
	out := &weirv1.GetWorkflowResponse{Workflow: found[0].Message()}
	if len(found) > 1 {
		out.Other = found[1].Message()
	}
	return out, nil
}

// awaitRun returns nil if the run has not ended in time.
func (g *Gateway) awaitRun(ctx context.Context, t *workflowTarget, waitMs uint32) (*workflows.Workflow, error) {
	end, err := g.watchEnd(ctx, t, waitMs)
	if err != nil {
		return nil, err
	}
	defer end.close()
	found, err := g.readWorkflow(ctx, t, 0)
	if err != nil {
		return nil, err
	}
	if found[0].Run == nil {
		return nil, problem.Hint(problem.Refuse(catalog.ErrConflict, "%s: a message has started it, so its result is not retained", t.what), "to follow it, use weir function workflow describe")
	}
	w, err := end.await(ctx, found[0])
	if err != nil || !w.Run.Ended() {
		return nil, err
	}
	return &w, nil
}

// readWorkflow returns at least one workflow.
func (g *Gateway) readWorkflow(ctx context.Context, t *workflowTarget, lastSteps int) (found []workflows.Workflow, _ error) {
	err := g.workflows.Each(ctx, t.pipeline, workflows.Selection{Type: t.Name, ID: t.address.ID, LastSteps: lastSteps}, func(w workflows.Workflow) error {
		found = append(found, w)
		return nil
	})
	if err == nil && len(found) == 0 {
		err = problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s: it has not been started, or it has ended and is not retained", t.what), "the table weir_workflows lists all workflows")
	}
	return found, err
}
