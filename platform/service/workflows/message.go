package workflows

import (
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// Message returns the workflow as the API describes it.
func (w Workflow) Message() *weirv1.Workflow {
	m := &weirv1.Workflow{
		Type: w.Address.Type, Id: w.Address.ID, Pipeline: w.Pipeline, State: functions.WorkflowRunning, ModuleDigest: w.Module,
		Input: valueOf(w.Input), Progress: valueOf(w.Progress), StepCount: uint32(w.StepCount), HasFailedSteps: w.HasFailedSteps,
	}
	if r := w.Run; r != nil {
		m.State, m.Ended, m.Error, m.Cron, m.TimeZone, m.Starts = r.State, r.Ended(), r.Error, r.Cron, r.TimeZone, uint32(r.Starts)
		if m.Created, m.Finished = pipelines.Timestamp(r.Created), pipelines.Timestamp(r.Finished); !r.Ended() {
			m.NextStart = pipelines.Timestamp(r.Due)
		}
		if r.Replied && r.Error == "" && r.State != functions.WorkflowRunning {
			m.Result = valueOf(&workflow.Preview{Typename: r.ResultTypename, Size: len(w.Result), Start: w.Result})
		}
	}
	if h := w.Handler; h != nil {
		if m.Awaiting, m.Messages, m.Canceling = h.Awaiting, uint64(h.Queued), h.Canceled; h.Failure != "" {
			m.State, m.Error = functions.WorkflowPaused, h.Failure
		}
		if w.Run == nil {
			m.Created = pipelines.Timestamp(h.Started)
		}
	}
	for _, s := range w.Steps {
		m.Steps = append(m.Steps, &weirv1.WorkflowStep{
			Number: uint32(s.Number), Kind: s.Kind, Summary: s.Summary, State: s.State, Error: strings.ToValidUTF8(s.Error, "\uFFFD"),
			Started: pipelines.Timestamp(s.Started), Finished: pipelines.Timestamp(s.Finished), Due: pipelines.Timestamp(s.Due),
			Attempts: uint32(s.Attempts), HttpStatus: uint32(s.HTTPStatus), Input: valueOf(s.Input), Result: valueOf(s.Result),
		})
	}
	return m
}

func valueOf(p *workflow.Preview) *weirv1.WorkflowValue {
	if p == nil {
		return nil
	}
	return &weirv1.WorkflowValue{Typename: p.Typename, Value: p.Start, Size: uint32(p.Size)}
}
