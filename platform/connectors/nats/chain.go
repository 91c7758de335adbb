package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nuid"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// send publishes a chain of messages, the first of which has the condition, in the fastest way that the stream allows.
func (p *publication) send(ctx context.Context, condition precondition) error {
	first, end := p.next(), p.next()
	for size := 0; end < min(len(p.entries), first+p.chain) && size < maxChainBytes; end++ {
		size += len(p.entries[end].value)
	}
	defer func() { p.chain = min(max(2*(p.next()-first), 1), maxChain) }()
	switch {
	case end == first+1:
	case p.stream.Config.AllowAtomicPublish:
		return p.sendAtomically(ctx, condition, end)
	case p.stream.Config.Replicas <= 1 && (p.stream.Cluster == nil || p.stream.Cluster.Name == ""):
		return p.sendPipelined(ctx, condition, end)
	}
	for ; p.next() < end; condition = (precondition{jetstream.ExpectedLastSeqHeader, p.sequence}) {
		if err := p.store(ctx, condition.on(p.message(p.next())), 1); err != nil {
			return err
		}
	}
	return nil
}

// precondition is a header that contains an expected sequence number.
type precondition struct {
	header   string
	sequence uint64
}

func (c precondition) on(m *nats.Msg) *nats.Msg {
	m.Header.Set(c.header, strconv.FormatUint(c.sequence, 10))
	return m
}

// sendAtomically publishes an atomic batch. If the stream rejects it, the next chain has one message and reveals the cause.
func (p *publication) sendAtomically(ctx context.Context, condition precondition, end int) (err error) {
	id, first := nuid.Next(), p.next()
	for i := first; i < end && err == nil; i++ {
		m := p.message(i)
		m.Header.Set("Nats-Batch-Id", id)
		m.Header.Set("Nats-Batch-Sequence", strconv.Itoa(i-first+1))
		switch i {
		case first:
			err = p.nc.PublishMsg(condition.on(m))
		case end - 1:
			m.Header.Set("Nats-Batch-Commit", "1")
			err = p.store(ctx, m, end-first)
		default:
			err = p.nc.PublishMsg(m)
		}
	}
	if errors.As(err, new(*jetstream.APIError)) || errors.Is(err, nats.ErrMaxPayload) {
		return nil
	}
	return err
}

// sendPipelined makes each message depend on the ID of its predecessor. The IDs are unique, so the duplicate window has no
// effect. It must never be used in a cluster: in NATS 2.15, a wrong last message ID stops a replicated stream.
func (p *publication) sendPipelined(ctx context.Context, condition precondition, end int) (err error) {
	id, first := nuid.Next(), p.next()
	var acks []jetstream.PubAckFuture
	for i := first; i < end && err == nil; i++ {
		m := p.message(i)
		if m.Header.Set(jetstream.MsgIDHeader, id+strconv.Itoa(i)); i == first {
			condition.on(m)
		} else {
			m.Header.Set(jetstream.ExpectedLastMsgIDHeader, id+strconv.Itoa(i-1))
		}
		var ack jetstream.PubAckFuture
		if ack, err = p.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0)); err == nil {
			acks = append(acks, ack)
		}
	}
	return cmp.Or(p.await(ctx, 1, acks...), err)
}

func (p *publication) message(index int) *nats.Msg {
	e := &p.entries[index]
	m := &nats.Msg{Subject: string(e.subject), Data: e.value, Header: nats.Header{markHeader: {fmt.Sprintf("%s %d %d", p.writer, p.txn.Checkpoint, index+1)}}}
	if e.deletes {
		m.Header.Set(operationHeader, "DEL")
	}
	if p.Bucket && p.domain != "" { // the subjects of buckets do not cross leaf node connections
		m.Subject = jsdomain.Subject(p.nc, m.Subject)
	}
	m.Header.Set(jetstream.ExpectedStreamHeader, p.Stream)
	return m
}

// store publishes a message, and waits for an acknowledgment that covers count messages.
func (p *publication) store(ctx context.Context, m *nats.Msg, count int) error {
	ack, err := p.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0))
	if err != nil {
		return err
	}
	return p.await(ctx, count, ack)
}

// await records acknowledgments of count messages each, up to the first failure.
func (p *publication) await(ctx context.Context, count int, acks ...jetstream.PubAckFuture) error {
	closed, timeout := p.nc.StatusChanged(nats.CLOSED), time.NewTimer(connectFor)
	defer p.nc.RemoveStatusListener(closed)
	if p.nc.IsClosed() {
		return nats.ErrConnectionClosed
	}
	for _, ack := range acks {
		select {
		case stored := <-ack.Ok():
			p.advance(stored.Sequence, p.txn.Checkpoint, p.next()+count)
			timeout.Reset(connectFor)
		case err := <-ack.Err():
			return err
		case <-closed:
			return nats.ErrConnectionClosed
		case <-timeout.C:
			return context.DeadlineExceeded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
