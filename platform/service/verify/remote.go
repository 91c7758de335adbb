package verify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/service/query"
)

// A controller posts a Job to a worker as JSON. The worker sends the response headers when the pipeline can publish
// again, and then a reply as JSON.

// The limits of a job and of its reply.
const (
	maxJobBytes   = 128 << 20
	maxReplyBytes = 256 << 20
)

type reply struct {
	Outcomes []*Outcome
	Error    string
}

// ServeHTTP executes a job until it ends or the controller disconnects. The caller authenticates the request.
func (w *Worker) ServeHTTP(response http.ResponseWriter, r *http.Request) {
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
	var out reply
	if out.Outcomes, err = w.Execute(r.Context(), &job, func() { _ = http.NewResponseController(response).Flush() }); err != nil {
		out.Error = err.Error()
	}
	_ = json.NewEncoder(response).Encode(out)
}

// Post is like Worker.Execute for the worker that serves url. It returns query.ErrNotStarted if another worker can be tried.
func Post(ctx context.Context, client *http.Client, url, authorization string, job *Job, release func()) ([]*Outcome, error) {
	body, err := json.Marshal(job)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", authorization)
	response, err := client.Do(request)
	if err != nil {
		if rpcretry.NotSent(err) {
			err = fmt.Errorf("%w: %w", query.ErrNotStarted, err)
		}
		return nil, fmt.Errorf("the worker is unavailable: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%w: %s", query.ErrNotStarted, response.Status)
	}
	release()
	var in reply
	if err := json.NewDecoder(io.LimitReader(response.Body, maxReplyBytes)).Decode(&in); err != nil {
		return nil, fmt.Errorf("cannot read the worker's response: %w", err)
	}
	if len(in.Outcomes) != len(job.Targets) {
		return nil, errors.New(cmp.Or(in.Error, "the worker's response is incomplete"))
	}
	return in.Outcomes, nil
}
