package jetstream

import (
	"context"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
)

// streamAnswer is the leader's description of a stream. It is shared, and must not be modified.
type streamAnswer struct {
	apiError
	Config  nats_js.StreamConfig `json:"config"`
	Created time.Time            `json:"created"`
	State   nats_js.StreamState  `json:"state"`
	Cluster *nats_js.ClusterInfo `json:"cluster"`
}

// questions coalesces concurrent requests about a stream, because one record wakes all pipelines that read its topic. A
// response is valid for callers that arrived before its request was sent, so those that arrive while one is in flight
// share the next.
type questions struct {
	mu   sync.Mutex // guards open and its contents
	open map[questioned]*question
}

type questioned struct {
	nc     *nats.Conn
	stream string
}

// question is a request in flight. next is the following request, if any caller is waiting for one.
type question struct{ next *shared }

type shared struct {
	done   chan struct{} // closed when the other fields are set
	answer *streamAnswer
	err    error
}

var streams = questions{open: map[questioned]*question{}}

// ask returns the response to a request that was sent after the call started.
func (q *questions) ask(ctx context.Context, nc *nats.Conn, stream string) (*streamAnswer, error) {
	of := questioned{nc, stream}
	q.mu.Lock()
	now := q.open[of]
	if now == nil {
		q.open[of] = &question{}
		q.mu.Unlock()
		defer q.goOn(of)
		return askStream(ctx, nc, stream)
	}
	if now.next == nil {
		now.next = &shared{done: make(chan struct{})}
	}
	next := now.next
	q.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	select {
	case <-next.done:
		return next.answer, next.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// goOn sends the request for the callers that have arrived in the meantime.
func (q *questions) goOn(of questioned) {
	q.mu.Lock()
	next := q.open[of].next
	if next == nil {
		delete(q.open, of)
		q.mu.Unlock()
		return
	}
	q.open[of] = &question{}
	q.mu.Unlock()
	go func() {
		next.answer, next.err = askStream(context.Background(), of.nc, of.stream)
		q.goOn(of)
		close(next.done)
	}()
}

func askStream(ctx context.Context, nc *nats.Conn, stream string) (*streamAnswer, error) {
	answer := &streamAnswer{}
	if err := request(ctx, nc, "STREAM.INFO."+stream, nil, answer); err != nil {
		return nil, err
	}
	return answer, nil
}
