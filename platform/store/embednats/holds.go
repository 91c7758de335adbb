package embednats

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	ackPrefix = "$JS.ACK."
	// responseWait is how long a relay remembers a request that has no response.
	responseWait = 2 * time.Minute
	// awaitedBytes is the memory of such a request, without its subjects.
	awaitedBytes = 256
)

// storedReads are the requests whose responses depend on stored messages. The stream's name follows the prefix.
var storedReads = []struct {
	prefix string
	// depends returns those sequences, or zeros.
	depends func(body []byte) (from, to uint64)
}{
	{apiPrefix + "DIRECT.GET.", requestedRange},
	{apiPrefix + "STREAM.MSG.GET.", requestedRange},
	{apiPrefix + "CONSUMER.CREATE.", snapshotRange},
}

// hold delays a part of the server's output until the client can rely on it. An error ends the connection.
type hold func(context.Context) error

// awaitedResponses has the holds for the responses to a client's requests. Only a response activates one, so a request without
// permission causes no work. They count as bytes in transit, which limits their number.
type awaitedResponses struct {
	mu      sync.Mutex
	byReply map[string][]awaitedResponse
	sweptAt time.Time
}

type awaitedResponse struct {
	hold  hold
	bytes int64
	since time.Time
}

// await registers the hold for the next message to a reply subject.
func (r *relay) await(reply string, subjectBytes int, h hold) {
	a, now := &r.awaited, time.Now()
	added := int64(awaitedBytes + subjectBytes + len(reply))
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byReply == nil {
		a.byReply, a.sweptAt = map[string][]awaitedResponse{}, now
	}
	a.byReply[reply] = append(a.byReply[reply], awaitedResponse{h, added, now})
	if now.Sub(a.sweptAt) > responseWait {
		a.sweptAt = now
		maps.DeleteFunc(a.byReply, func(_ string, waiting []awaitedResponse) bool {
			expired := now.Sub(waiting[len(waiting)-1].since) > responseWait
			for i := 0; expired && i < len(waiting); i++ {
				added -= waiting[i].bytes
			}
			return expired
		})
	}
	r.port.hold(r, added)
}

// responded returns the hold for a message to a subject, or nil.
func (r *relay) responded(subject []byte) hold {
	a := &r.awaited
	a.mu.Lock()
	defer a.mu.Unlock()
	waiting := a.byReply[string(subject)]
	switch len(waiting) {
	case 0:
		return nil
	case 1:
		delete(a.byReply, string(subject))
	default:
		a.byReply[string(subject)] = waiting[1:]
	}
	r.port.hold(r, -waiting[0].bytes)
	return waiting[0].hold
}

// watchRequests returns a scanner for the client's input. It finds the storedReads, and the acknowledgements that request a
// confirmation.
func (r *relay) watchRequests() *scanner {
	var inspected func(payload []byte)
	p := r.port
	started := func(subject, reply []byte) bool {
		if reply == nil || p.reads == nil || len(subject) == 0 || subject[0] != '$' {
			return false
		}
		size, replyTo := len(subject), string(reply)
		if ack, ok := parseAckSubject(subject); ok && p.syncer != nil {
			id := consumerID{string(ack.stream), string(ack.consumer)}
			r.await(replyTo, size, func(context.Context) error { return p.copies.confirm(id) })
		}
		for _, read := range storedReads {
			if rest, ok := bytes.CutPrefix(subject, []byte(read.prefix)); ok {
				stream, _, _ := strings.Cut(string(rest), ".")
				inspected = func(payload []byte) {
					if bytes.HasPrefix(payload, []byte("NATS/")) {
						_, payload, _ = bytes.Cut(payload, []byte("\r\n\r\n"))
					}
					if from, to := read.depends(payload); to > 0 {
						r.await(replyTo, size, func(ctx context.Context) error { return p.reads.checkGet(ctx, stream, from, to) })
					}
				}
				return true
			}
		}
		return false
	}
	return &scanner{started: started, response: func(payload []byte) { inspected(payload) }}
}

// requestedRange takes a request for messages, which is empty if its subject names theirs.
func requestedRange(body []byte) (from, to uint64) {
	var q server.JSApiMsgGetRequest
	if len(body) > 0 && json.Unmarshal(body, &q) == nil && q.Seq > 0 && q.NextFor == "" && q.Batch == 0 && q.MultiLastFor == nil {
		return q.Seq, q.Seq
	}
	return max(q.Seq, 1), math.MaxUint64
}

// snapshotRange takes a request for a consumer. The response to a key-value watcher tells it how many keys exist.
func snapshotRange(body []byte) (from, to uint64) {
	var q server.CreateConsumerRequest
	if json.Unmarshal(body, &q) == nil && q.Config.DeliverPolicy == server.DeliverLastPerSubject {
		return 1, math.MaxUint64
	}
	return 0, 0
}

// ackSubject is the reply subject of a message that a consumer has delivered:
//
//	$JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<sequence>.<consumer sequence>.<time>.<pending>
type ackSubject struct {
	stream, consumer           []byte
	sequence, consumerSequence uint64
	stored                     int64 // in nanoseconds
	pending                    uint64
}

func parseAckSubject(subject []byte) (a ackSubject, ok bool) {
	const shortTokens, longTokens = 7, 9
	rest, ok := bytes.CutPrefix(subject, []byte(ackPrefix))
	if !ok {
		return a, false
	}
	var buffer [longTokens][]byte
	tokens := buffer[:0]
	for more := true; more && len(tokens) < longTokens; {
		var token []byte
		token, rest, more = bytes.Cut(rest, []byte{'.'})
		tokens = append(tokens, token)
	}
	if len(tokens) != shortTokens && len(tokens) != longTokens {
		return a, false
	}
	tokens = tokens[len(tokens)-shortTokens:]
	number := func(token []byte) uint64 {
		n, err := strconv.ParseUint(string(token), 10, 63)
		ok = ok && err == nil
		return n
	}
	a = ackSubject{tokens[0], tokens[1], number(tokens[3]), number(tokens[4]), int64(number(tokens[5])), number(tokens[6])}
	return a, ok
}

// outputWatch collects the holds for a chunk of the server's output.
type outputWatch struct {
	relay      *relay
	holds      []hold
	deliveries []*deliveries
}

func (w *outputWatch) message(subject, reply []byte) bool {
	reads := w.relay.port.reads
	if reads == nil {
		return false
	}
	ack, delivered := parseAckSubject(reply)
	if !delivered {
		if h := w.relay.responded(subject); h != nil {
			w.holds = append(w.holds, h)
		}
		return false
	}
	i := slices.IndexFunc(w.deliveries, func(d *deliveries) bool { return d.name == string(ack.consumer) && d.stream == string(ack.stream) })
	if i < 0 {
		d := &deliveries{consumerID: consumerID{string(ack.stream), string(ack.consumer)}}
		i, w.deliveries = len(w.deliveries), append(w.deliveries, d)
		w.holds = append(w.holds, func(ctx context.Context) error { return reads.checkDeliveries(ctx, d) })
	}
	w.deliveries[i].add(ack)
	return false
}

// take returns the holds, and starts the next chunk.
func (w *outputWatch) take() (holds []hold) {
	holds, w.holds, w.deliveries = w.holds, nil, w.deliveries[:0]
	return holds
}
