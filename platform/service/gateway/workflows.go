package gateway

import (
	"context"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxListedWorkflows is the number of suspended handlers in one response.
const maxListedWorkflows = 1000

func (g *Gateway) workflowType(ctx context.Context, p *catalog.Pipeline, name string) (_ workflows.Type, ok bool, _ error) {
	types, err := g.workflows.Types(ctx, p)
	if i := slices.IndexFunc(types, func(t workflows.Type) bool { return t.Name == name }); i >= 0 {
		return types[i], true, nil
	}
	return workflows.Type{}, false, err
}

// ListWorkflows lists the suspended handlers as of the latest checkpoints.
func (g *Gateway) ListWorkflows(ctx context.Context, r *weirv1.ListWorkflowsRequest) (*weirv1.ListWorkflowsResponse, error) {
	return g.listWorkflows(ctx, r, func(s *functions.WorkflowStatus) bool {
		return (s.Failure != "" || !r.GetPaused()) && strings.Contains(s.Failure, r.GetFailure())
	})
}

// WorkflowsOn lists the suspended handlers that continue on one of some module versions.
func (g *Gateway) WorkflowsOn(ctx context.Context, namespace string, digests []string) ([]*weirv1.SuspendedWorkflow, error) {
	out, err := g.listWorkflows(ctx, &weirv1.ListWorkflowsRequest{Namespace: namespace}, func(s *functions.WorkflowStatus) bool { return slices.Contains(digests, s.Module) })
	return out.GetWorkflows(), err
}

type workflowFilter func(*functions.WorkflowStatus) bool

func (g *Gateway) listWorkflows(ctx context.Context, r *weirv1.ListWorkflowsRequest, matches workflowFilter) (*weirv1.ListWorkflowsResponse, error) {
	const what = "list workflows"
	namespace := topics.Namespace(r.GetNamespace())
	if r.GetType() != "" || r.GetId() != "" {
		if _, err := g.pipelineOf(ctx, what, namespace, r.GetType()); err != nil {
			return nil, err
		}
	}
	out := &weirv1.ListWorkflowsResponse{}
	err := g.workflows.EachIn(ctx, namespace, workflows.Selection{Type: r.GetType(), ID: r.GetId()}, func(w workflows.Workflow) error {
		s := w.Handler
		if s == nil || !matches(s) {
			return nil
		}
		if out.More = len(out.GetWorkflows()) == maxListedWorkflows; out.GetMore() {
			return errEnough
		}
		out.Workflows = append(out.Workflows, &weirv1.SuspendedWorkflow{
			Type: w.Address.Type, Id: w.Address.ID, Pipeline: w.Pipeline, Typename: s.Typename, Started: pipelines.Timestamp(s.Started), Until: pipelines.Timestamp(s.Until),
			Awaiting: s.Awaiting, Messages: uint64(s.Queued), ModuleDigest: s.Module, Failure: s.Failure, Steps: uint32(w.StepCount),
		})
		return nil
	})
	if err != nil && !out.GetMore() {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	slices.SortStableFunc(out.GetWorkflows(), func(a, b *weirv1.SuspendedWorkflow) int { return strings.Compare(a.GetType(), b.GetType()) })
	return out, nil
}

// CancelWorkflow stores a command that cancels the suspended handler of an address.
func (g *Gateway) CancelWorkflow(ctx context.Context, r *weirv1.CancelWorkflowRequest) (*weirv1.CancelWorkflowResponse, error) {
	command := functions.CancelCommand
	if r.GetForce() {
		command = functions.TerminateCommand
	}
	return &weirv1.CancelWorkflowResponse{}, g.controlWorkflow(ctx, "cancel", r.GetNamespace(), functions.Address{Type: r.GetType(), ID: r.GetId()}, []byte(command))
}

// RetryWorkflow stores a command that continues a paused handler. The check also keeps the command from workers of earlier
// versions, which would take it for a cancellation.
func (g *Gateway) RetryWorkflow(ctx context.Context, r *weirv1.RetryWorkflowRequest) (*weirv1.RetryWorkflowResponse, error) {
	address := functions.Address{Type: r.GetType(), ID: r.GetId()}
	paused, err := g.ListWorkflows(ctx, &weirv1.ListWorkflowsRequest{Namespace: r.GetNamespace(), Type: address.Type, Id: address.ID, Paused: true})
	switch found := paused.GetWorkflows(); {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, problem.Hint(problem.Refuse(catalog.ErrConflict, "retry workflow %s: it is not paused", address), "see weir function workflow list --paused")
	case r.GetFromStep() > found[0].GetSteps():
		return nil, problem.Refuse(catalog.ErrInvalid, "retry workflow %s from step %d: it has only %d steps", address, r.GetFromStep(), found[0].GetSteps())
	}
	command := functions.WorkflowRetry{LatestCode: r.GetLatestCode(), FromStep: int(r.GetFromStep())}.Command()
	return &weirv1.RetryWorkflowResponse{}, g.controlWorkflow(ctx, "retry", r.GetNamespace(), address, command)
}

func (g *Gateway) controlWorkflow(ctx context.Context, verb, namespace string, address functions.Address, command []byte) error {
	t, err := g.workflowAt(ctx, verb, namespace, address)
	if err != nil {
		return err
	}
	return g.command(ctx, t, command, functions.CallID{})
}

// workflowTarget is the address of a request to a workflow.
type workflowTarget struct {
	workflows.Type
	address  functions.Address
	pipeline *catalog.Pipeline
	what     string // the request, for errors
}

func (g *Gateway) workflowAt(ctx context.Context, verb, namespace string, address functions.Address) (*workflowTarget, error) {
	what := verb + " workflow " + address.String()
	if err := checkMessage(what, &weirv1.FunctionMessage{Type: address.Type, Id: address.ID}); err != nil {
		return nil, err
	}
	p, err := g.pipelineOf(ctx, what, topics.Namespace(namespace), address.Type)
	if err != nil {
		return nil, err
	}
	t, ok, err := g.workflowType(ctx, p, address.Type)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", what, err)
	case !ok:
		return nil, problem.Refuse(catalog.ErrInvalid, "%s: the function %s is not a workflow", what, address.Type)
	}
	return &workflowTarget{t, address, p, what}, nil
}

func (g *Gateway) command(ctx context.Context, t *workflowTarget, command []byte, caller functions.CallID) error {
	m := &weirv1.FunctionMessage{Type: t.Name, Id: t.address.ID, Typename: functions.ControlTypename, Value: command}
	if _, err := g.putDurably(ctx, t.pipeline, []*weirv1.FunctionMessage{m}, caller, ""); err != nil {
		return fmt.Errorf("%s: %w", t.what, err)
	}
	return nil
}
