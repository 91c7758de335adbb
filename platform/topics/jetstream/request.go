package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// apiError is the error part of the server's responses.
type apiError struct {
	Error *nats_js.APIError `json:"error,omitempty"`
}

func (e apiError) notFound() bool { return e.Error != nil && e.Error.Code == 404 }

// noLeader is the error code of a cluster while the stream or the cluster itself has no leader.
const noLeader nats_js.ErrorCode = 10008

// leaderless reports whether the request should be retried, and clears the error if so.
func (e *apiError) leaderless() bool {
	if e.Error == nil || e.Error.ErrorCode != noLeader {
		return false
	}
	e.Error = nil
	return true
}

// apiTimeout bounds a request to the stream's leader when the caller's context does not.
const apiTimeout = 5 * time.Second

// leaderPause gives a cluster time to elect a leader.
const leaderPause = 50 * time.Millisecond

var errNoLeader = errors.New("the stream has no leader; the NATS cluster has lost a server or is holding an election")

// request calls the JetStream API, which the stream's leader answers. It retries while there is no leader.
func request(ctx context.Context, nc *nats.Conn, call string, body any, answer interface{ leaderless() bool }) error {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	for {
		m, err := nc.RequestWithContext(ctx, jsdomain.Subject(nc, call), data)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(m.Data, answer); err != nil || !answer.leaderless() {
			return err
		}
		if !backoff.Sleep(ctx, leaderPause) {
			return errNoLeader
		}
	}
}
