package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxListedWorkflows is the number of suspended handlers in one response.
const maxListedWorkflows = 1000

// maxListAttempts limits the reads of checkpoints that are deleted meanwhile.
const maxListAttempts = 3

func (g *Gateway) isWorkflow(ctx context.Context, p *catalog.Pipeline, typ string) (bool, error) {
	graph, err := g.options.Pipelines.Graph(ctx, p)
	if err != nil {
		return false, err
	}
	_, o, ok := graph.Operator(typ)
	return ok && slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.Name == functions.WorkflowStatusState }), nil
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
	types, err := g.options.Pipelines.Types(ctx, namespace)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	out := &weirv1.ListWorkflowsResponse{}
	for _, t := range types {
		if r.GetType() != "" && r.GetType() != t.Name {
			continue
		}
		ok, err := g.isWorkflow(ctx, t.Pipeline, t.Name)
		for attempt, before := 1, len(out.GetWorkflows()); ok; attempt++ {
			out.Workflows = out.Workflows[:before]
			err = g.addWorkflows(ctx, t.Pipeline, t.Name, r.GetId(), matches, out)
			ok = errors.Is(err, catalog.ErrStale) && attempt < maxListAttempts
		}
		switch {
		case errors.Is(err, errEnough):
			out.More = true
			return out, nil
		case err != nil && !errors.Is(err, catalog.ErrNotFound): // there is no checkpoint yet, or the address has no state
			return nil, fmt.Errorf("%s of type %s: %w", what, t.Name, err)
		}
	}
	return out, nil
}

// addWorkflows adds the suspended handlers of one type, or of one address if id is set.
func (g *Gateway) addWorkflows(ctx context.Context, p *catalog.Pipeline, typ, id string, matches workflowFilter, out *weirv1.ListWorkflowsResponse) error {
	add := func(entries []*weirv1.StateEntry) error {
		for _, e := range entries {
			var key string
			var s functions.WorkflowStatus
			if err := errors.Join(json.Unmarshal([]byte(e.GetKey()), &key), json.Unmarshal([]byte(e.GetValue()), &s)); err != nil {
				return fmt.Errorf("cannot read the status of %s: %w", e.GetKey(), err)
			}
			if !matches(&s) {
				continue
			}
			if len(out.GetWorkflows()) == maxListedWorkflows {
				return errEnough
			}
			w := &weirv1.SuspendedWorkflow{
				Type: typ, Id: key, Pipeline: p.Name, Typename: s.Typename, Started: timestamppb.New(time.UnixMicro(s.Started)),
				Awaiting: s.Awaiting, Messages: uint64(s.Queued), ModuleDigest: s.Module,
			}
			if s.Failure != "" {
				w.Failure, w.Steps = s.Failure, uint32(s.Steps)
			}
			if s.Until != 0 {
				w.Until = timestamppb.New(time.UnixMicro(s.Until))
			}
			out.Workflows = append(out.Workflows, w)
		}
		return nil
	}
	if id == "" {
		return g.options.State.Dump(ctx, &weirv1.DumpStateRequest{Namespace: p.Namespace, Pipeline: p.Name, Operator: typ, State: functions.WorkflowStatusState},
			func(page *weirv1.DumpStateResponse) error { return add(page.GetEntries()) })
	}
	key, err := json.Marshal([]string{id})
	if err != nil {
		return err
	}
	return g.options.State.Get(ctx, &weirv1.GetStateRequest{Namespace: p.Namespace, Pipeline: p.Name, Operator: typ, Key: string(key), State: functions.WorkflowStatusState},
		func(page *weirv1.GetStateResponse) error { return add(page.GetEntries()) })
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
	what := verb + " workflow " + address.String()
	if err := address.Check(); err != nil {
		return problem.Refuse(catalog.ErrInvalid, "%s: %w", what, err)
	}
	p, err := g.pipelineOf(ctx, what, topics.Namespace(namespace), address.Type)
	if err != nil {
		return err
	}
	switch ok, err := g.isWorkflow(ctx, p, address.Type); {
	case err != nil:
		return fmt.Errorf("%s: %w", what, err)
	case !ok:
		return problem.Refuse(catalog.ErrInvalid, "%s: the function %s is not a workflow", what, address.Type)
	}
	m := &weirv1.FunctionMessage{Type: address.Type, Id: address.ID, Typename: functions.ControlTypename, Value: command}
	if _, err := g.put(ctx, p, []*weirv1.FunctionMessage{m}, functions.CallID{}, ""); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
