package weir

import (
	"encoding/json"
	"errors"
	"strconv"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// ErrSuspended reports that a response has not arrived yet. Return it from the handler. Weir then discards the handler's
// effects, sends the request, and runs the handler again from its start with the response.
var ErrSuspended = errors.New("the handler is suspended until its responses arrive")

// Endpoint is an HTTP API that the pipeline file declares under endpoints.
type Endpoint struct {
	fn   *guest.Function
	name string
}

// EndpointOf declares that a function or a workflow calls the endpoint with the given name.
// Later rows and timers of a key wait while its handler is suspended. A handler must issue the same requests each time it
// runs for the same row.
func EndpointOf(f *Function, name string) *Endpoint {
	f.fn.AddEndpoint(name)
	return &Endpoint{f.fn, name}
}

// EndpointRequest is a request to an endpoint.
type EndpointRequest struct {
	Method  string // GET if empty
	Path    string // relative to the endpoint's URL; it can include a query
	Headers map[string]string
	Body    []byte
}

// Response is a server's response. A status such as 404 is not an error.
type Response struct {
	Status  int
	Headers map[string]string // by lowercase name
	Body    []byte
}

// JSON decodes the body into v.
func (r *Response) JSON(v any) error {
	if err := json.Unmarshal(r.Body, v); err != nil {
		return errors.New("decode the response with status " + strconv.Itoa(r.Status) + ": " + err.Error())
	}
	return nil
}

// EndpointError reports a request that was invalid or failed in all of its attempts.
type EndpointError struct {
	Message  string
	Response Response // of the last attempt; its status is 0 if there was none
}

func (e *EndpointError) Error() string { return e.Message }

// Pending is a request that has been issued. It is valid until the handler returns.
type Pending struct {
	stepHandle             // in a workflow
	call       *guest.Call // in any other function
	number     uint32
}

// Get sends a GET request and waits for its response, like Do.
func (e *Endpoint) Get(ctx *Context, path string) (*Response, error) {
	return e.Do(ctx, EndpointRequest{Path: path})
}

// Post sends a value as JSON and waits for the response, like Do.
func (e *Endpoint) Post(ctx *Context, path string, value any) (*Response, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return e.Do(ctx, EndpointRequest{Method: "POST", Path: path, Headers: map[string]string{"content-type": "application/json"}, Body: body})
}

// Do sends a request and waits for its response. For the errors, see Pending.Wait.
func (e *Endpoint) Do(ctx *Context, r EndpointRequest) (*Response, error) {
	return e.Start(ctx, r).Wait()
}

// Start issues a request without waiting. Requests that are started before the next Wait run concurrently.
func (e *Endpoint) Start(ctx *Context, r EndpointRequest) Pending {
	check(ctx, e.fn)
	if r.Method == "" {
		r.Method = "GET"
	}
	head := struct {
		Endpoint string            `json:"endpoint"`
		Method   string            `json:"method"`
		Path     string            `json:"path"`
		Headers  map[string]string `json:"headers,omitempty"`
	}{e.name, r.Method, r.Path, r.Headers}
	if c := &ctx.call; ctx.scheduler == nil && !c.Suspended {
		return Pending{call: c, number: c.Issue(encodeRequest(head, r.Body))}
	}
	return Pending{stepHandle: startStep(ctx, head, r.Body)}
}

func (p Pending) response() (*guest.Response, error) {
	if p.call == nil {
		return await(p)
	}
	if r := p.call.Response(p.number); r != nil {
		return r, nil
	}
	return nil, ErrSuspended
}

// Wait returns the response. The error is ErrSuspended, an *EndpointError or, if a workflow is canceled, a *StepError.
func (p Pending) Wait() (*Response, error) {
	r, err := p.response()
	if err != nil {
		return nil, err
	}
	response := Response{r.Status, r.Headers, r.Body}
	if r.Error != "" {
		return nil, &EndpointError{r.Error, response}
	}
	return &response, nil
}
