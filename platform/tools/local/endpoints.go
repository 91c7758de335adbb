package local

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
)

// secretPrefix starts the names of the environment variables from which local endpoints read their secrets.
const secretPrefix = "WEIR_SECRET_"

func secretFromEnvironment(_ context.Context, _, name string) (string, error) {
	variable := secretPrefix + strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(name))
	value, ok := os.LookupEnv(variable)
	if !ok {
		return "", fmt.Errorf("secret %s is not set: in local runs and tests, set the environment variable %s", name, variable)
	}
	return value, nil
}

// endpoints returns the environment of endpoint clients. Stubs is nil outside of tests.
func endpoints(stubs *responseStubs) func(context.Context) endpoint.Env {
	return func(ctx context.Context) endpoint.Env {
		env := connectors.Environment{Secret: secretFromEnvironment}.Endpoints(ctx)
		if stubs != nil {
			env.Stub = stubs.respond
		}
		return env
	}
}

// responseStub is a response that a test case declares. An empty method or path matches any.
type responseStub struct {
	Endpoint string            `json:"endpoint"`
	Method   string            `json:"method"`
	Path     string            `json:"path"`
	Status   int               `json:"status"`
	Headers  map[string]string `json:"headers"`
	JSON     json.RawMessage   `json:"json"`
	Body     string            `json:"body"`
	Error    string            `json:"error"`
}

// responseStubs are the stubs of a case so far. They change only between steps, when no request is outstanding.
type responseStubs []responseStub

func (all *responseStubs) add(text []byte, known []string) error {
	var s responseStub
	if err := native.Decode(text, &s); err != nil {
		return fmt.Errorf("invalid @response: %w", err)
	}
	if !slices.Contains(known, s.Endpoint) {
		return fmt.Errorf("invalid @response: the pipeline has no endpoint or model %q", s.Endpoint)
	}
	*all = append(*all, s)
	return nil
}

// respond answers a request with the last matching stub. Only an endpoint without any stub is really called.
func (all *responseStubs) respond(r *endpoint.Request) (endpoint.Response, bool, error) {
	var err error
	withoutQuery, _, _ := strings.Cut(r.Path, "?")
	for _, s := range slices.Backward(*all) {
		if s.Endpoint != r.Endpoint {
			continue
		}
		if (s.Method == "" || strings.EqualFold(s.Method, r.Method)) && (s.Path == "" || s.Path == r.Path || s.Path == withoutQuery) {
			return s.response(r), true, nil
		}
		err = fmt.Errorf("no @response line matches the request %s", r)
	}
	return endpoint.Response{}, false, err
}

func (s *responseStub) response(r *endpoint.Request) endpoint.Response {
	out := endpoint.Response{Status: s.Status, Headers: map[string]string{}, Body: []byte(s.Body), Error: s.Error}
	if s.JSON != nil {
		out.Body, out.Headers["content-type"] = s.JSON, "application/json"
	}
	for name, value := range s.Headers {
		out.Headers[strings.ToLower(name)] = value
	}
	switch {
	case s.Error != "":
	case s.Status == 0:
		out.Status = http.StatusOK
	case endpoint.Retryable(s.Status):
		out.Error = fmt.Sprintf("%s: status %d %s", r, s.Status, http.StatusText(s.Status))
	}
	return out
}

// endpointNames returns the names that @response lines can use.
func (p *project) endpointNames() (names []string) {
	for _, e := range p.file.Endpoints {
		names = append(names, e.Name.Value)
	}
	for i := range p.file.Operators {
		if c := physical.As[predict.Config](p.file.Operators[i].Stored()); c != nil {
			names = append(names, c.Model)
		}
	}
	return names
}
