package workflows

import (
	"context"
	"math"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	sql "github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/query"
)

var (
	text    = sqltype.String().Null()
	integer = sqltype.Of(sqltype.BigInt).Null()
	instant = sqltype.TimeOf(sqltype.TimestampLTZ, 6).Null()
)

var workflowColumns = []sql.Field{
	{Name: "pipeline", Type: text}, {Name: "type", Type: text}, {Name: "id", Type: text}, {Name: "state", Type: text},
	{Name: "created", Type: instant}, {Name: "finished", Type: instant}, {Name: "next_start", Type: instant},
	{Name: "cron", Type: text}, {Name: "time_zone", Type: text}, {Name: "awaiting", Type: text}, {Name: "error", Type: text},
	{Name: "steps", Type: integer}, {Name: "queued", Type: integer},
	{Name: "input", Type: text}, {Name: "progress", Type: text}, {Name: "output", Type: text}, {Name: "module_digest", Type: text},
}

func workflowRows(w *weirv1.Workflow, emit func([]any) error) error {
	return emit([]any{
		w.GetPipeline(), w.GetType(), w.GetId(), w.GetState(), micros(w.GetCreated()), micros(w.GetFinished()), micros(w.GetNextStart()),
		orNull(w.GetCron()), orNull(w.GetTimeZone()), orNull(w.GetAwaiting()), orNull(w.GetError()), int64(w.GetStepCount()), int64(w.GetMessages()),
		decoded(w.GetInput()), decoded(w.GetProgress()), decoded(w.GetResult()), orNull(w.GetModuleDigest()),
	})
}

var stepColumns = []sql.Field{
	{Name: "pipeline", Type: text}, {Name: "type", Type: text}, {Name: "id", Type: text}, {Name: "step", Type: integer},
	{Name: "kind", Type: text}, {Name: "summary", Type: text}, {Name: "state", Type: text},
	{Name: "started", Type: instant}, {Name: "finished", Type: instant}, {Name: "due", Type: instant},
	{Name: "attempts", Type: integer}, {Name: "http_status", Type: integer}, {Name: "error", Type: text},
	{Name: "input", Type: text}, {Name: "output", Type: text},
}

func stepRows(w *weirv1.Workflow, emit func([]any) error) error {
	for _, s := range w.GetSteps() {
		err := emit([]any{
			w.GetPipeline(), w.GetType(), w.GetId(), int64(s.GetNumber()), s.GetKind(), s.GetSummary(), s.GetState(),
			micros(s.GetStarted()), micros(s.GetFinished()), micros(s.GetDue()),
			int64(s.GetAttempts()), orNull(int64(s.GetHttpStatus())), orNull(s.GetError()), decoded(s.GetInput()), decoded(s.GetResult()),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Table returns a system table of a namespace, or nil.
func (r *Reader) Table(namespace, name string) *query.Supplied {
	table := func(fields []sql.Field, lastSteps int, rows func(*weirv1.Workflow, func([]any) error) error) *query.Supplied {
		return &query.Supplied{Fields: fields, Stream: func(ctx context.Context, emit func([]any) error) error {
			return r.EachIn(ctx, namespace, Selection{LastSteps: lastSteps}, func(w Workflow) error { return rows(w.Message(), emit) })
		}}
	}
	switch name {
	case "weir_workflows":
		return table(workflowColumns, 0, workflowRows)
	case "weir_workflow_steps":
		return table(stepColumns, math.MaxInt32, stepRows)
	}
	return nil
}

func orNull[T comparable](value T) any {
	var zero T
	if value == zero {
		return nil
	}
	return value
}

func micros(t *timestamppb.Timestamp) any {
	if t == nil {
		return nil
	}
	return t.AsTime().UnixMicro()
}

func decoded(v *weirv1.WorkflowValue) any {
	return orNull(functions.ValueText(v.GetValue(), int(v.GetSize())))
}
