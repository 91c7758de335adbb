package embednats

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// storedRead is a kind of request for stored messages. The stream's name follows the prefix. Each function can be nil.
type storedRead struct {
	prefix string
	// depends returns the sequences that must be verified first, or zeros.
	depends func(body []byte) (from, to uint64)
	// demands returns false if the request causes no deliveries.
	demands func(body []byte) (demand, bool)
}

const pullPrefix = apiPrefix + "CONSUMER.MSG.NEXT."

var storedReads = []storedRead{
	{pullPrefix, nil, pullDemand},
	{apiPrefix + "DIRECT.GET.", requestedRange, batchDemand},
	{apiPrefix + "STREAM.MSG.GET.", requestedRange, nil},
	{apiPrefix + "CONSUMER.CREATE.", snapshotRange, pushDemand},
	{apiPrefix + "CONSUMER.DURABLE.CREATE.", snapshotRange, pushDemand},
}

// consumerChanges precede the stream and the consumer in the requests whose responses do not name the changed consumer.
var consumerChanges = []string{apiPrefix + "CONSUMER.RESET.", apiPrefix + "CONSUMER.PAUSE.", apiPrefix + "CONSUMER.DELETE."}

var errWithheld = errors.New("a message was withheld")

// hold delays a request or a part of the server's output until the client can rely on the result. An error ends the connection.
type hold func(context.Context) error

func runHolds(ctx context.Context, holds []hold) error {
	for _, h := range holds {
		if err := h(ctx); err != nil {
			return fmt.Errorf("%w: %w", errWithheld, err)
		}
	}
	return nil
}

// inputWatch collects the holds for a chunk of the client's input, and registers those for the responses.
type inputWatch struct {
	relay  *relay
	client *clientInput
	holds  []hold
	// The request whose payload is inspected.
	read storedRead
	id   consumerID
}

func (w *inputWatch) message(subject, reply []byte) bool {
	p := w.relay.port
	if reply == nil || p.reads == nil || len(subject) == 0 || subject[0] != '$' {
		return false
	}
	if ack, ok := parseAckSubject(subject); ok && p.syncer != nil {
		id := consumerID{string(ack.stream), string(ack.consumer)}
		w.relay.await(string(reply), len(subject), func(context.Context) error { return p.copies.confirm(id) })
		return false
	}
	call := string(subject)
	for _, prefix := range consumerChanges {
		if rest, ok := strings.CutPrefix(call, prefix); ok && p.syncer != nil {
			stream, name, _ := strings.Cut(rest, ".")
			w.relay.await(string(reply), len(subject), func(ctx context.Context) error {
				synced := p.syncer.urgentRound(clientWrite{files: consumerFiles(stream, name)})
				return errors.Join(p.copies.confirm(consumerID{stream, name}), p.syncer.confirm(ctx, synced))
			})
		}
	}
	for _, read := range storedReads {
		if rest, ok := strings.CutPrefix(call, read.prefix); ok {
			w.read = read
			if w.id.stream, w.id.name, _ = strings.Cut(rest, "."); read.prefix != pullPrefix {
				w.id.name = ""
			}
			return w.client.mayPublish(call)
		}
	}
	return false
}

func (w *inputWatch) payload(payload []byte) {
	if bytes.HasPrefix(payload, []byte("NATS/")) {
		_, payload, _ = bytes.Cut(payload, []byte("\r\n\r\n"))
	}
	p, id := w.relay.port, w.id
	if w.read.depends != nil {
		if from, to := w.read.depends(payload); to > 0 {
			w.holds = append(w.holds, func(ctx context.Context) error { return p.reads.checkGet(ctx, id.stream, from, to) })
		}
	}
	if w.read.demands != nil {
		if d, ok := w.read.demands(payload); ok {
			w.holds = append(w.holds, func(ctx context.Context) error { return p.backlogs.admit(ctx, w.relay, w.client.namespace(), id, d) })
		}
	}
}

// take returns the holds, and starts the next chunk.
func (w *inputWatch) take() (holds []hold) {
	holds, w.holds = w.holds, nil
	return holds
}

// requestedRange takes a request for messages, which is empty if its subject names theirs.
func requestedRange(body []byte) (from, to uint64) {
	var q server.JSApiMsgGetRequest
	if len(body) > 0 && json.Unmarshal(body, &q) == nil && q.Seq > 0 && q.NextFor == "" && q.Batch == 0 && q.MultiLastFor == nil {
		return q.Seq, q.Seq
	}
	return max(q.Seq, 1), math.MaxUint64
}

// snapshotRange takes a request for a consumer. With these policies, its start depends on which messages NATS can read.
func snapshotRange(body []byte) (from, to uint64) {
	var q server.CreateConsumerRequest
	if json.Unmarshal(body, &q) == nil && (q.Config.DeliverPolicy == server.DeliverLast || q.Config.DeliverPolicy == server.DeliverLastPerSubject) {
		return 1, math.MaxUint64
	}
	return 0, 0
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
