package weirtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	weir "github.com/weirstream/weir/sdk/go"
)

// Responder answers a request. An error stands for a request that failed in all of its attempts.
type Responder func(weir.EndpointRequest) (weir.Response, error)

// Endpoint answers the requests to an endpoint. The harness calls respond once per request, although it runs each
// handler twice to check that a replay issues the same requests.
func Endpoint(name string, respond Responder) Option {
	return func(h *Harness) { h.endpoints[name] = respond }
}

// exchange is a request and its response, in the ABI's encoding.
type exchange struct{ request, response []byte }

// issue records a request of the current call. A repeated call receives the responses of the first.
func (h *Harness) issue(request []byte) {
	if h.execution != nil {
		h.execution.issue(decodeRequest(request))
		return
	}
	o := h.overlay
	if n := len(o.exchanges); n < len(h.journal) && bytes.Equal(h.journal[n].request, request) {
		o.exchanges = append(o.exchanges, h.journal[n])
		return
	}
	o.exchanges = append(o.exchanges, exchange{bytes.Clone(request), h.answer(decodeRequest(request))})
}

// answer returns the immediate response to a request. A workflow without an App can await only endpoints.
func (h *Harness) answer(r *request) []byte {
	o := h.overlay
	switch {
	case h.fn.Workflow == nil:
		return h.respond(r).encode()
	case r.Step == "":
		result := h.respond(r)
		result.Index = len(o.completions)
		o.completions = append(o.completions, result.encode())
		return nil
	case r.Step == "next":
		o.delivered++
		return o.completions[o.delivered-1]
	}
	panic("the step " + r.Step + " requires weirtest.NewApp")
}

func (h *Harness) respond(r *request) outcome {
	respond := h.endpoints[r.Endpoint]
	if respond == nil {
		panic(fmt.Sprintf("the test does not answer endpoint %s: pass weirtest.Endpoint(%[1]q, ...) to New", r.Endpoint))
	}
	response, failure := respond(r.EndpointRequest)
	headers := map[string]string{}
	for name, value := range response.Headers {
		headers[strings.ToLower(name)] = value
	}
	result := outcome{Status: response.Status, Headers: headers, Body: response.Body}
	if failure != nil {
		result.Error = failure.Error()
	}
	return result
}

func sameRequests(a, b []exchange) bool {
	return slices.EqualFunc(a, b, func(x, y exchange) bool { return bytes.Equal(x.request, y.request) })
}
