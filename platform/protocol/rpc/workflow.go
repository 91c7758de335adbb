package rpc

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (h *functionHandler) StartWorkflow(ctx context.Context, r *connect.Request[weirv1.StartWorkflowRequest]) (*connect.Response[weirv1.StartWorkflowResponse], error) {
	return unary(traced(ctx, r.Header()), r, h.gateway.StartWorkflow)
}

func (h *functionHandler) SignalWorkflow(ctx context.Context, r *connect.Request[weirv1.SignalWorkflowRequest]) (*connect.Response[weirv1.SignalWorkflowResponse], error) {
	return unary(traced(ctx, r.Header()), r, h.gateway.SignalWorkflow)
}

func (h *functionHandler) GetWorkflow(ctx context.Context, r *connect.Request[weirv1.GetWorkflowRequest]) (*connect.Response[weirv1.GetWorkflowResponse], error) {
	return unary(ctx, r, h.gateway.GetWorkflow)
}

func (h *httpAPI) workflowRoutes() []route {
	const path = auth.WorkflowsPath + "{ns}/{name}/{id}"
	post := func(action, procedure string, handle func(http.ResponseWriter, *call) error, parameters ...string) route {
		return operation("POST "+path+action, procedure, func(w http.ResponseWriter, c *call) error {
			err := handle(w, c)
			if h.Audit != nil {
				e := entryOf(procedure, c.RemoteAddr, c.Header, auth.From(c.Context()), err)
				e.Namespace, e.Target, e.Remote = topics.Namespace(c.namespace), c.functionType(), host(e.Remote)
				h.Audit.Gather(e)
			}
			return err
		}, parameters...)
	}
	return []route{
		operation("GET "+path, weirv1connect.FunctionServiceGetWorkflowProcedure, h.getWorkflow, "wait"),
		post("/start", weirv1connect.FunctionServiceStartWorkflowProcedure, h.startWorkflow, "wait", "delay", "at", "cron", "time_zone", "reuse"),
		post("/signal", weirv1connect.FunctionServiceSignalWorkflowProcedure, h.signalWorkflow),
		post("/cancel", weirv1connect.FunctionServiceCancelWorkflowProcedure, h.cancelWorkflow, "force"),
	}
}

func (c *call) functionType() string { return c.PathValue("ns") + "/" + c.PathValue("name") }

// optional parses a query parameter, and returns the zero value if it is absent.
func optional[T any](c *call, name, expected string, parse func(string) (T, error)) (value T, err error) {
	if text := c.query.Get(name); c.query.Has(name) {
		if value, err = parse(text); err != nil {
			err = problem.Refuse(catalog.ErrInvalid, "invalid value %q for the '%s' parameter: expected %s", text, name, expected)
		}
	}
	return value, err
}

func (c *call) milliseconds(name string) (uint64, error) {
	return optional(c, name, "a duration such as 500ms, 5s or 2h", func(text string) (uint64, error) {
		d, err := duration.Parse(text)
		if d < 0 {
			err = strconv.ErrRange
		}
		return uint64(d.Milliseconds()), err
	})
}

func (c *call) waitMs() (uint32, error) {
	ms, err := c.milliseconds("wait")
	return uint32(min(ms, uint64(2*gateway.MaxTimeout.Milliseconds()))), err
}

func (h *httpAPI) startWorkflow(w http.ResponseWriter, c *call) error {
	r := &weirv1.StartWorkflowRequest{Namespace: c.namespace, IdempotencyKey: c.Header.Get(headerKey), Cron: c.query.Get("cron"), TimeZone: c.query.Get("time_zone")}
	var errs [5]error
	r.WaitMs, errs[0] = c.waitMs()
	r.DelayMs, errs[1] = c.milliseconds("delay")
	r.Reuse, errs[2] = optional(c, "reuse", "true or false", strconv.ParseBool)
	r.At, errs[3] = optional(c, "at", "a time such as 2027-01-31T09:00:00Z", func(text string) (*timestamppb.Timestamp, error) {
		at, err := time.Parse(time.RFC3339, text)
		return timestamppb.New(at), err
	})
	r.Message, errs[4] = messageOf(w, c.Request, c.functionType())
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	out, err := h.Functions.StartWorkflow(traced(c.Context(), c.Header), r)
	if err != nil {
		return err
	}
	return writeWorkflow(w, out.GetWorkflow(), &out.Created)
}

func (h *httpAPI) getWorkflow(w http.ResponseWriter, c *call) error {
	wait, err := c.waitMs()
	if err != nil {
		return err
	}
	out, err := h.Functions.GetWorkflow(c.Context(), &weirv1.GetWorkflowRequest{Namespace: c.namespace, Type: c.functionType(), Id: c.PathValue("id"), WaitMs: wait})
	if err != nil {
		return err
	}
	return writeWorkflow(w, out.GetWorkflow(), nil)
}

func (h *httpAPI) signalWorkflow(w http.ResponseWriter, c *call) error {
	m, err := messageOf(w, c.Request, c.functionType())
	if err == nil {
		_, err = h.Functions.SignalWorkflow(traced(c.Context(), c.Header), &weirv1.SignalWorkflowRequest{Namespace: c.namespace, Message: m, IdempotencyKey: c.Header.Get(headerKey)})
	}
	if err == nil {
		writeJSON(w, []byte("{}\n"))
	}
	return err
}

func (h *httpAPI) cancelWorkflow(w http.ResponseWriter, c *call) error {
	force, err := optional(c, "force", "true or false", strconv.ParseBool)
	if err == nil {
		_, err = h.Functions.CancelWorkflow(c.Context(), &weirv1.CancelWorkflowRequest{Namespace: c.namespace, Type: c.functionType(), Id: c.PathValue("id"), Force: force})
	}
	if err == nil {
		writeJSON(w, []byte("{}\n"))
	}
	return err
}

// jsonWorkflow is the schema Workflow of openapi.json.
type jsonWorkflow struct {
	Created        *bool           `json:"created,omitempty"`
	State          string          `json:"state"`
	Ended          bool            `json:"ended"`
	Awaiting       string          `json:"awaiting,omitempty"`
	NextStart      time.Time       `json:"next_start,omitzero"`
	Error          string          `json:"error,omitempty"`
	Progress       json.RawMessage `json:"progress,omitempty"`
	ProgressBase64 []byte          `json:"progress_base64,omitempty"`
	Result         json.RawMessage `json:"result,omitempty"`
	ResultBase64   []byte          `json:"result_base64,omitempty"`
	ResultTypename string          `json:"result_typename,omitempty"`
}

func writeWorkflow(w http.ResponseWriter, m *weirv1.Workflow, created *bool) error {
	out := jsonWorkflow{Created: created, State: m.GetState(), Ended: m.GetEnded(), Awaiting: m.GetAwaiting(), Error: m.GetError(), ResultTypename: m.GetResult().GetTypename()}
	if m.GetNextStart() != nil {
		out.NextStart = m.GetNextStart().AsTime()
	}
	out.Progress, out.ProgressBase64 = workflowValue(m.GetProgress())
	out.Result, out.ResultBase64 = workflowValue(m.GetResult())
	encoded, err := json.Marshal(&out)
	if err == nil {
		writeJSON(w, append(encoded, '\n'))
	}
	return err
}

// workflowValue returns a value as JSON if its type name and its contents allow that, and otherwise as bytes.
func workflowValue(v *weirv1.WorkflowValue) (json.RawMessage, []byte) {
	switch value := v.GetValue(); {
	case v.GetTypename() == functions.BytesTypename || !utf8.Valid(value):
	case v.GetTypename() == functions.TextTypename:
		if quoted, err := json.Marshal(string(value)); err == nil {
			return quoted, nil
		}
	case json.Valid(value):
		return value, nil
	}
	return nil, v.GetValue()
}
