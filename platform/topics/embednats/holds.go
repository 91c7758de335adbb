package embednats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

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
	watch func(*inputWatch, consumerID, []byte)
	id    consumerID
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
				var changed streamsync.Write
				changed.AddConsumer(stream, name)
				synced := p.syncer.Urgent(changed)
				return errors.Join(p.copies.confirm(consumerID{stream, name}), p.syncer.Confirm(ctx, synced))
			})
		}
	}
	for _, read := range storedReads {
		if rest, ok := strings.CutPrefix(call, read.prefix); ok {
			w.watch = read.watch
			w.id.stream, w.id.name, _ = strings.Cut(rest, ".")
			return w.client.mayPublish(call)
		}
	}
	return false
}

func (w *inputWatch) payload(payload []byte) {
	if bytes.HasPrefix(payload, []byte("NATS/")) {
		_, payload, _ = bytes.Cut(payload, []byte("\r\n\r\n"))
	}
	w.watch(w, w.id, payload)
}

// line finds the subscriptions that start a push consumer.
func (w *inputWatch) line(line []byte) bool {
	const operation = "SUB"
	p := w.relay.port
	if p.reads == nil || w.client.granted != nil || len(line) <= len(operation) || !bytes.EqualFold(line[:len(operation)], []byte(operation)) {
		return false
	}
	if fields := bytes.Fields(line); len(fields) > 1 {
		if c, ok := p.copies.pushed.bySubject.Get(string(fields[1])); ok {
			w.admitFirst(c.id, c.demand)
		}
	}
	return false
}

// take returns the holds, and starts the next chunk.
func (w *inputWatch) take() (holds []hold) {
	holds, w.holds = w.holds, nil
	return holds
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
