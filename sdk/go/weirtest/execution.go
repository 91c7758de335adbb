package weirtest

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	weir "github.com/weirstream/weir/sdk/go"
)

const maxProgressBytes = 64 << 10

// handler is a workflow's handler that has started. Every replay repeats its first call.
type handler struct {
	message  sent
	batch    *batch
	frame    []byte
	slots    []*keyState
	readOnly bool

	steps       []*step
	completions [][]byte // in order
	emitted     [][]Row  // by output
	progress    *request
	successor   *request // the message with which it continues as new
	canceled    bool
	returned    bool
}

// request is any request of a handler.
type request struct {
	weir.EndpointRequest
	Step, Endpoint, Type, ID, Typename, Invalid string
	Ms, Until                                   *int64
	Index                                       int
}

func decodeRequest(encoded []byte) *request {
	head, body, _ := bytes.Cut(encoded, []byte{'\n'})
	r := &request{}
	if err := json.Unmarshal(head, r); err != nil {
		panic(err)
	}
	r.Body = bytes.Clone(body)
	return r
}

// execution is one call of a handler.
type execution struct {
	*handler
	issued, delivered int
	response          []byte // to the latest request
	abandoned         bool
	diverged          bool
}

func (e *execution) issue(r *request) {
	switch {
	case e.abandoned:
		return
	case e.readOnly && r.Step != "progress":
		panic("a read-only handler cannot await, publish progress or continue as new")
	case !e.readOnly && r.Step == "progress":
		panic("only a read-only handler can read the progress")
	}
	switch e.response = []byte("{}\n"); r.Step {
	case "next":
		if e.response, e.abandoned = nil, e.delivered == len(e.completions); !e.abandoned {
			e.response = e.completions[e.delivered]
			e.delivered++
		}
	case "withdraw":
		e.withdraw(e.steps[r.Index])
	case "continue":
		e.successor = r
	case "publish":
		if e.progress = r; len(r.Body) > maxProgressBytes {
			panic("the progress exceeds the limit of 64 KiB")
		}
	case "progress":
		if e.progress != nil {
			e.response = outcome{Typename: e.progress.Typename, Body: e.progress.Body}.encode()
		}
	default:
		if e.issued == len(e.steps) {
			e.steps = append(e.steps, &step{request: r, index: e.issued})
		} else if !reflect.DeepEqual(e.steps[e.issued].request, r) {
			e.response, e.abandoned, e.diverged = nil, true, true
		}
		e.issued++
	}
}

// withdraw also removes a completion that has not been delivered, such as the second one of a cancellation.
func (e *execution) withdraw(s *step) {
	s.withdrawn = true
	e.completions = slices.DeleteFunc(e.completions, func(c []byte) bool { return bytes.Equal(c, s.completion) })
}

func (h *Harness) newHandler(m sent) *handler {
	h.t.Helper()
	h.Send("messages", m.row)
	r := &handler{message: m, batch: &batch{rows: h.pending}, emitted: make([][]Row, len(h.outputs))}
	h.pending = nil
	r.frame, r.slots = h.encode(r.batch)
	return r
}

// replay runs a handler on a fresh instance, and adds its new output to the harness unless it fails.
func (h *Harness) replay(r *handler) (suspended, failed bool) {
	h.t.Helper()
	h.open()
	e := &execution{handler: r}
	h.execution = e
	seen, answer, trap := h.call(r.batch, r.frame, r.slots)
	if h.execution = nil; trap != "" {
		h.fail(r.batch, 0, trap, true)
		return false, true
	}
	suspended = e.abandoned || slices.ContainsFunc(r.steps, func(s *step) bool { return s.Endpoint != "" && s.completion == nil })
	if seen.discard = suspended || r.readOnly; seen.discard {
		seen.ops = nil
	}
	if suspended {
		seen.lines, seen.sums = nil, nil
	}
	var failure string
	var err error
	if r.returned = !e.abandoned; r.returned {
		_, failure, err = h.take(r.batch, seen, answer)
	} else {
		err = h.takeFlushed(r.batch, seen)
	}
	if err != nil {
		h.t.Fatalf("function %s: effects: %v", h.fn.Name, err)
	}
	if failure != "" {
		h.fail(r.batch, 0, failure, false)
		return false, true
	}
	if e.diverged || e.issued < len(r.steps) || !h.dropEmitted(r) {
		h.t.Fatalf("function %s diverged on replay: it did not repeat its earlier steps and messages. Do not keep data outside its state, or use "+
			"randomness other than Context.Rand (Go map order, time.Now); seed %d", h.fn.Name, h.seed)
	}
	return suspended, false
}

// dropEmitted removes the rows of a handler's earlier calls from the outputs, and reports whether all were repeated.
func (h *Harness) dropEmitted(r *handler) bool {
	for i, rows := range h.outputs {
		n := len(r.emitted[i])
		if len(rows) < n || n > 0 && !reflect.DeepEqual(rows[:n], r.emitted[i]) {
			return false
		}
		r.emitted[i], h.outputs[i] = rows, rows[n:]
	}
	return true
}
