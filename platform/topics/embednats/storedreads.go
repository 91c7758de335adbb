package embednats

import (
	"context"
	"encoding/json"
	"math"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"
)

// storedReads are the requests that make JetStream read stored messages. The stream's name follows the prefix, and then the
// consumer's, if there is one. watch adds the holds for a request's body.
var storedReads = []struct {
	prefix string
	watch  func(w *inputWatch, id consumerID, body []byte)
}{
	{apiPrefix + "CONSUMER.MSG.NEXT.", (*inputWatch).pull},
	{apiPrefix + "DIRECT.GET.", (*inputWatch).get},
	{apiPrefix + "STREAM.MSG.GET.", (*inputWatch).get},
	{apiPrefix + "CONSUMER.CREATE.", (*inputWatch).createConsumer},
	{apiPrefix + "CONSUMER.DURABLE.CREATE.", (*inputWatch).createConsumer},
	{apiPrefix + "STREAM.CREATE.", (*inputWatch).configureStream},
	{apiPrefix + "STREAM.UPDATE.", (*inputWatch).configureStream},
}

func (w *inputWatch) verifyFirst(stream string, from, to uint64) {
	w.holds = append(w.holds, func(ctx context.Context) error { return w.relay.port.reads.checkGet(ctx, stream, from, to) })
}

func (w *inputWatch) admitFirst(id consumerID, d demand) {
	w.holds = append(w.holds, func(ctx context.Context) error {
		return w.relay.port.backlogs.admit(ctx, w.relay, w.client.namespace(), id, d)
	})
}

// pull takes a body that is empty, a number or an object.
func (w *inputWatch) pull(id consumerID, body []byte) {
	var q server.JSApiConsumerGetNextRequest
	if len(body) == 0 || body[0] != '{' {
		q.Batch, _ = strconv.Atoi(string(body)) // NATS also falls back to one message
	} else if json.Unmarshal(body, &q) != nil {
		return
	}
	w.admitFirst(id, demand{int64(max(q.Batch, 1)), int64(max(q.MaxBytes, 0))})
}

// get takes a body that is empty if the request's subject names that of the message.
func (w *inputWatch) get(id consumerID, body []byte) {
	var q server.JSApiMsgGetRequest
	if len(body) > 0 && json.Unmarshal(body, &q) != nil {
		return
	}
	several, to := q.Batch > 0 || q.MultiLastFor != nil, uint64(math.MaxUint64)
	if q.Seq > 0 && q.NextFor == "" && !several {
		to = q.Seq
	}
	if w.verifyFirst(id.stream, max(q.Seq, 1), to); several {
		w.admitFirst(consumerID{stream: id.stream}, demand{int64(max(q.Batch, 0)), int64(max(q.MaxBytes, 0))})
	}
}

func (w *inputWatch) createConsumer(id consumerID, body []byte) {
	var q server.CreateConsumerRequest
	if json.Unmarshal(body, &q) != nil {
		return
	}
	policy := q.Config.DeliverPolicy
	if policy == server.DeliverLast || policy == server.DeliverLastPerSubject { // its start depends on what NATS can read
		w.verifyFirst(id.stream, 1, math.MaxUint64)
	}
	w.relay.port.copies.pushed.add(id.stream, &q.Config)
	if q.Config.DeliverSubject != "" && policy != server.DeliverNew && policy != server.DeliverLast { // it can have a subscriber
		w.admitFirst(consumerID{stream: id.stream}, demandOf(&q.Config))
	}
}

// configureStream verifies the streams that another one copies, because those messages do not pass the port.
func (w *inputWatch) configureStream(_ consumerID, body []byte) {
	var c server.StreamConfig
	if json.Unmarshal(body, &c) != nil {
		return
	}
	for _, source := range append(c.Sources, c.Mirror) {
		if source != nil && source.External == nil {
			w.verifyFirst(source.Name, max(source.OptStartSeq, 1), math.MaxUint64)
		}
	}
}
