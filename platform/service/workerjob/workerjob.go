// Package workerjob admits, sends and runs the jobs of verifications and shadow runs. A controller posts a job as JSON, and
// the worker responds with any number of parts, and then with its result.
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

// The limits of a job and of each reply.
const (
	maxJobBytes   = 512 << 20
	maxReplyBytes = 256 << 20
)

// Send passes a part of a job's output to the controller, before the result. It blocks while the controller is not reading.
type Send func(part json.RawMessage) error

// reply is a part, or the end of a response.
type reply[Result any] struct {
	Part   json.RawMessage `json:",omitempty"`
	Result Result
	Error  string
}

// Serve executes a job until it ends or the controller disconnects. The caller authenticates the request.
func Serve[Job, Result any](response http.ResponseWriter, r *http.Request, execute func(ctx context.Context, job *Job, send Send) (Result, error)) {
	var job Job
	body, err := io.ReadAll(http.MaxBytesReader(response, r.Body, maxJobBytes)) // to its end, so that a disconnect is noticed
	if err == nil {
		err = json.Unmarshal(body, &job)
	}
	if err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	replies := json.NewEncoder(response)
	send := func(part json.RawMessage) error {
		if err := replies.Encode(reply[Result]{Part: part}); err != nil {
			return err
		}
		return http.NewResponseController(response).Flush()
	}
	var out reply[Result]
	if out.Result, err = execute(r.Context(), &job, send); err != nil {
		out.Error = err.Error()
	}
	_ = replies.Encode(out) // it fails only if the controller is gone
}

// Post executes a job on the worker that serves url. It returns query.ErrNotStarted if another worker can be tried.
func Post[Result any](ctx context.Context, client *http.Client, url, authorization string, job any, receive Send) (none Result, err error) {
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
	limited := &io.LimitedReader{R: response.Body}
	for replies := json.NewDecoder(limited); ; {
		var in reply[Result]
		limited.N = maxReplyBytes
		switch err := replies.Decode(&in); {
		case err != nil:
			return none, fmt.Errorf("cannot read the worker's response: %w", err)
		case in.Error != "":
			return none, errors.New(in.Error)
		case in.Part == nil:
			return in.Result, nil
		}
		if err := receive(in.Part); err != nil {
			return none, err
		}
	}
}
