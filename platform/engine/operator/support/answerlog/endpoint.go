package answerlog

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// Replayer decodes the recorded answer to a call into answer, and reports whether there is one. Target describes the
// call for users.
type Replayer func(ctx context.Context, call Call, target string, answer any) (bool, error)

// response adds the body to the JSON encoding of a response.
type response struct {
	endpoint.Response
	Content []byte `json:"content"`
}

// Record returns an interceptor that sends requests, and records their responses while the pipeline has a recording.
func (l *Log) Record(pipelineUID string) endpoint.Interceptor {
	return func(_ context.Context, url string, r *endpoint.Request, send func() (endpoint.Response, error)) (endpoint.Response, error) {
		received, err := send()
		if recording := l.Recording(pipelineUID); recording != nil && err == nil {
			recording.Add(CallOf(url, r, r.Body), response{received, received.Body})
		}
		return received, err
	}
}

var errOffline = errors.New("a shadow run does not connect to endpoints")

// Endpoints returns an environment whose clients receive recorded responses and send nothing.
func (replay Replayer) Endpoints(context.Context) endpoint.Env {
	return endpoint.Env{
		Secret: func(string, string) (string, error) { return "", errOffline },
		Stub:   func(*endpoint.Request) (endpoint.Response, bool, error) { return endpoint.Response{}, true, errOffline },
		Intercept: func(ctx context.Context, url string, r *endpoint.Request, _ func() (endpoint.Response, error)) (endpoint.Response, error) {
			var recorded response
			found, err := replay(ctx, CallOf(url, r, r.Body), r.String(), &recorded)
			if !found {
				return endpoint.Response{Error: r.String() + ": production has no answer to this request"}, err
			}
			recorded.Body = recorded.Content
			return recorded.Response, err
		},
	}
}
