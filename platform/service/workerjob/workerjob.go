// Package workerjob admits, sends and runs the jobs of verifications and shadow runs. A controller posts a job as JSON, and
// the worker responds with its result.
package workerjob

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/service/query"
)

// The limits of a job and of its reply.
const (
	maxJobBytes   = 512 << 20
	maxReplyBytes = 256 << 20
)

type reply[Result any] struct {
	Result Result
	Error  string
}

// Serve executes a job until it ends or the controller disconnects. The caller authenticates the request. A call of signal
// reaches the controller before the result does.
func Serve[Job, Result any](response http.ResponseWriter, r *http.Request, execute func(ctx context.Context, job *Job, signal func()) (Result, error)) {
	var job Job
	body, err := io.ReadAll(http.MaxBytesReader(response, r.Body, maxJobBytes)) // to its end, so that a disconnect is noticed
	if err == nil {
		err = json.Unmarshal(body, &job)
	}
	if err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	// Writes fail only if the controller is gone.
	var out reply[Result]
	if out.Result, err = execute(r.Context(), &job, func() { _ = http.NewResponseController(response).Flush() }); err != nil {
		out.Error = err.Error()
	}
	_ = json.NewEncoder(response).Encode(out)
}

// Post executes a job on the worker that serves url. It returns query.ErrNotStarted if another worker can be tried.
func Post[Result any](ctx context.Context, client *http.Client, url, authorization string, job any, signal func()) (none Result, err error) {
	body, err := json.Marshal(job)
	if err != nil {
		return none, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return none, err
	}
	request.Header.Set("Authorization", authorization)
	response, err := client.Do(request)
	if err != nil {
		if rpcretry.NotSent(err) {
			err = fmt.Errorf("%w: %w", query.ErrNotStarted, err)
		}
		return none, fmt.Errorf("the worker is unavailable: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return none, fmt.Errorf("%w: %s", query.ErrNotStarted, response.Status)
	}
	signal()
	var in reply[Result]
	if err := json.NewDecoder(io.LimitReader(response.Body, maxReplyBytes)).Decode(&in); err != nil {
		return none, fmt.Errorf("cannot read the worker's response: %w", err)
	}
	if in.Error != "" {
		return none, errors.New(in.Error)
	}
	return in.Result, nil
}
