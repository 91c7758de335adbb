package jetstream

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// storeSlack is kept free of the largest message for the headers of a frame.
const storeSlack = 8 << 10

// LargestFrame is the largest frame that a connection takes.
func LargestFrame(nc *nats.Conn) int64 { return nc.MaxPayload() - storeSlack }

// StoreFrame stores a frame in a partition and waits until it is. With an id a
// frame that was stored under the same one within the stream's duplicate window is not stored
// again, and original is its sequence. Otherwise original is 0.
func StoreFrame(ctx context.Context, nc *nats.Conn, t Topic, partition int, stored []byte, id string) (original uint64, err error) {
	t = t.Normalize()
	js, err := jsdomain.New(nc)
	if err != nil {
		return 0, err
	}
	h := nats.Header{headerFrame: {frameVersion1}}
	if t := trace.From(ctx); t.On() {
		h.Set(trace.Header, t.String())
	}
	if id != "" {
		h.Set(nats_js.MsgIDHeader, id)
	}
	pad(h)
	ack, err := t.publishWithRetry(ctx, js, &nats.Msg{Subject: t.recordSubject(partition), Header: h, Data: stored}, id != "")
	if err != nil {
		return 0, fmt.Errorf("cannot store a record in topic %s: %w", t.Name, err)
	}
	if !ack.Duplicate {
		return 0, nil
	}
	return ack.Sequence, nil
}

// LoadFrame returns the frame that StoreFrame stored at a sequence, or nil if it has been deleted.
func LoadFrame(ctx context.Context, nc *nats.Conn, t Topic, partition int, sequence uint64) ([]byte, error) {
	m, ok, err := t.Normalize().shardOf(partition).messageAt(ctx, nc, partition, sequence)
	if err != nil || !ok {
		return nil, err
	}
	return m.Data, nil
}
