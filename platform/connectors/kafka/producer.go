package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// producer publishes one transaction under a transactional ID, with a producer epoch of its own.
//
// Transactional requests identify the epoch, not the transaction. If two transactions shared an epoch, a
// delayed copy of the first one's EndTxn would commit the second one halfway, and a delayed
// TxnOffsetCommit would move its mark back. With one epoch per transaction the brokers reject both.
type producer struct {
	*publisher
	name   string
	id     int64 // with epoch, identifies the producer until another one claims the transactional ID
	epoch  int16
	marked int64               // checkpoint of the mark
	rooms  map[int32]*wireRoom // by broker
}

// place identifies a partition.
type place struct {
	topic     string
	partition int32
}

// wireRoom is the buffer for the batches of a request.
type wireRoom struct {
	batches    []byte
	compressed bytes.Buffer
}

// begin acquires a new epoch for a transactional ID, determines its mark, and checks the expected marks. previous is
// the producer of the last successful transaction under that ID, or nil.
func (p *publisher) begin(ctx context.Context, name string, previous *producer, expected []connector.Mark) (*producer, error) {
	pr := &producer{publisher: p, name: name, rooms: map[int32]*wireRoom{}}
	if previous != nil {
		pr.rooms = previous.rooms
	} else {
		clear(p.epochs) // a check may have seen older offsets while the last transaction was still ending
	}
	if err := pr.bumpEpoch(ctx); err != nil {
		return nil, err
	}
	offsets, err := p.client.groupOffsets(ctx, name)
	if err == nil {
		err = p.compareMarks(ctx, name, offsets, expected)
	}
	if err != nil {
		return nil, err
	}
	pr.marked = newestMark(offsets)
	return pr, nil
}

// bumpEpoch fences all earlier epochs of the transactional ID and aborts their open transaction.
func (pr *producer) bumpEpoch(ctx context.Context) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &pr.name, int32(pr.cfg.TransactionTimeout.Milliseconds())
	return pr.client.ask(ctx, func(ctx context.Context) error {
		got, err := req.RequestWith(ctx, pr.client.Client)
		if err != nil {
			return err
		}
		pr.id, pr.epoch = got.ProducerID, got.ProducerEpoch
		return kerr.ErrorForCode(got.ErrorCode)
	})
}

// queue holds the parts of one partition, in order.
type queue struct {
	place
	leader int32
	parts  []part // not sent yet
	next   int32  // sequence number of their first record
	sent   int32  // the number of records in the last batch that was sent
	last   int64  // the offset of the last record that was stored
}

// publish writes a checkpoint's output as one transaction, whose last record is the mark.
func (pr *producer) publish(ctx context.Context, t connector.Transaction) error {
	queues, err := pr.queues(ctx, t)
	if err != nil || len(queues) == 0 { // the user chose to skip all records
		return err
	}
	begun := time.Now()
	if err = pr.join(ctx, queues); err == nil {
		err = pr.send(ctx, queues)
	}
	if err == nil {
		err = pr.leaveMark(ctx, queues, t.Checkpoint)
	}
	if err == nil {
		err = failpoint.Hit(failpoint.SinkChunkPublished)
	}
	if err == nil {
		err = pr.commit(ctx)
	} else if ctx.Err() == nil && !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) {
		pr.abort()
	}
	if err == nil {
		return failpoint.Hit(failpoint.SinkAckLost)
	}
	for i := range queues { // a partition's leader may have changed
		pr.topics.stale(queues[i].topic)
	}
	switch {
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.InvalidRecord), errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	case time.Since(begun) > pr.cfg.TransactionTimeout:
		return fmt.Errorf("the transaction exceeded transaction_timeout (%s); increase the timeout, or shorten the checkpoint interval: %w", pr.cfg.TransactionTimeout, err)
	}
	return pr.client.explain(err)
}

// queues groups the parts of a transaction by partition.
func (pr *producer) queues(ctx context.Context, t connector.Transaction) ([]queue, error) {
	var all []queue
	at := map[place]int{}
	for _, c := range t.Chunks {
		parts, of, err := pr.open(ctx, c, t.Doubt == connector.AssumePublished)
		if err != nil {
			return nil, err
		}
		for _, p := range parts {
			to := place{p.topic, p.partition % int32(len(of.leaders))} // the topic may have been recreated
			i, ok := at[to]
			if !ok {
				i = len(all)
				at[to], all = i, append(all, queue{place: to, leader: of.leaders[to.partition]})
			}
			all[i].parts = append(all[i].parts, p)
		}
	}
	return all, nil
}

// open converts a checkpointed chunk to parts that their topic accepts.
func (pr *producer) open(ctx context.Context, chunk []byte, leaveOut bool) ([]part, *traits, error) {
	var p part
	var err error
	first := len(chunk) > 0 && chunk[0] == firstVersion
	if !first {
		p, err = openPart(chunk)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	if p.topic == "" {
		p.topic = pr.cfg.Topic
	}
	of, err := pr.topics.fresh(ctx, p.topic)
	if err != nil {
		return nil, nil, err
	}
	f := fitting{topic: p.topic, of: of}
	switch {
	case first:
		err = f.takeFirst(chunk)
	case of.largest > 0 && len(p.bytes)-partHead+batchHead > of.largest || of.keyed && p.keyless:
		err = f.take(&p)
	default:
		return []part{p}, of, nil
	}
	if err == nil && !leaveOut {
		err = f.refused
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	return f.close(), of, nil
}

// join adds the partitions to the transaction.
func (pr *producer) join(ctx context.Context, queues []queue) error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = pr.name, pr.id, pr.epoch
	at := map[string]int{}
	for i := range queues {
		q := &queues[i]
		n, ok := at[q.topic]
		if !ok {
			n = len(req.Topics)
			topic := kmsg.NewAddPartitionsToTxnRequestTopic()
			topic.Topic = q.topic
			at[q.topic], req.Topics = n, append(req.Topics, topic)
		}
		req.Topics[n].Partitions = append(req.Topics[n].Partitions, q.partition)
	}
	return pr.client.ask(ctx, func(ctx context.Context) error {
		got, err := req.RequestWith(ctx, pr.client.Client)
		if err != nil {
			return err
		}
		for _, t := range got.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// send writes the parts to the partition leaders. They are not visible yet.
func (pr *producer) send(ctx context.Context, queues []queue) error {
	by := map[int32][]*queue{}
	for i := range queues {
		q := &queues[i]
		by[q.leader] = append(by[q.leader], q)
		if pr.rooms[q.leader] == nil {
			pr.rooms[q.leader] = &wireRoom{}
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, len(by))
	for leader, some := range by {
		go func(room *wireRoom) { ended <- pr.sendTo(ctx, leader, some, room) }(pr.rooms[leader])
	}
	var first error
	for range by {
		if err := <-ended; err != nil && first == nil {
			first = err
			cancel()
		}
	}
	return first
}

func (pr *producer) sendTo(ctx context.Context, leader int32, queues []*queue, room *wireRoom) error {
	for {
		req := pr.request(queues, room)
		if req == nil {
			return nil
		}
		got, err := pr.client.Broker(int(leader)).Request(ctx, req)
		if err != nil {
			return err
		}
		if err := answered(got.(*kmsg.ProduceResponse), queues); err != nil {
			return err
		}
		connector.ReportProgress(ctx)
	}
}

// answered returns the error of a response, and records the offsets in the queues.
func answered(got *kmsg.ProduceResponse, queues []*queue) error {
	for _, t := range got.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			if i := slices.IndexFunc(queues, func(q *queue) bool { return q.place == place{t.Topic, p.Partition} }); i >= 0 {
				queues[i].last = p.BaseOffset + int64(queues[i].sent) - 1
			}
		}
	}
	return nil
}

// Limits of a request.
const (
	requestBytes = 8 << 20 // approximate
	storeFor     = 30 * time.Second
)

// request builds a request with the next batch of each partition, because brokers accept only one. It returns nil if no batch is left.
func (pr *producer) request(queues []*queue, room *wireRoom) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = &pr.name, -1, int32(storeFor.Milliseconds())
	at := map[string]int{}
	room.batches = room.batches[:0]
	for _, q := range queues {
		if len(q.parts) == 0 || len(room.batches) >= requestBytes {
			continue
		}
		p, from := &q.parts[0], len(room.batches)
		room.batches = p.appendBatch(room.batches, pr.id, pr.epoch, q.next, func(b []byte) ([]byte, int16) { return pr.compress(b, room) })
		q.parts, q.next = q.parts[1:], int32((int64(q.next)+int64(p.count))&0x7fffffff) // sequence numbers wrap around to 0
		q.sent = p.count
		n, ok := at[q.topic]
		if !ok {
			n = len(req.Topics)
			topic := kmsg.NewProduceRequestTopic()
			topic.Topic = q.topic
			at[q.topic], req.Topics = n, append(req.Topics, topic)
		}
		partition := kmsg.NewProduceRequestTopicPartition()
		partition.Partition, partition.Records = q.partition, room.batches[from:]
		req.Topics[n].Partitions = append(req.Topics[n].Partitions, partition)
	}
	if len(req.Topics) == 0 {
		return nil
	}
	return req
}

// compress compresses records as configured, unless they are smaller uncompressed.
func (pr *producer) compress(b []byte, room *wireRoom) ([]byte, int16) {
	if pr.compressor == nil {
		return b, 0
	}
	room.compressed.Reset()
	small, codec := pr.compressor.Compress(&room.compressed, b)
	if codec < 0 || len(small) >= len(b) {
		return b, 0
	}
	return small, int16(codec)
}

// leaveMark adds the checkpoint ID to the transaction.
func (pr *producer) leaveMark(ctx context.Context, queues []queue, checkpoint uint64) error {
	add := kmsg.NewPtrAddOffsetsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = pr.name, pr.id, pr.epoch, pr.name
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.ProducerID, commit.ProducerEpoch, commit.Group = pr.name, pr.id, pr.epoch, pr.name
	at := map[string]int{}
	for i := range queues {
		q := &queues[i]
		n, ok := at[q.topic]
		if !ok {
			n = len(commit.Topics)
			topic := kmsg.NewTxnOffsetCommitRequestTopic()
			topic.Topic = q.topic
			at[q.topic], commit.Topics = n, append(commit.Topics, topic)
		}
		partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		partition.Partition, partition.Offset, partition.Metadata = q.partition, int64(checkpoint), kmsg.StringPtr(receipt{q.last, pr.id}.String())
		commit.Topics[n].Partitions = append(commit.Topics[n].Partitions, partition)
	}
	return pr.client.ask(ctx, func(ctx context.Context) error {
		added, err := add.RequestWith(ctx, pr.client.Client)
		if err == nil {
			err = kerr.ErrorForCode(added.ErrorCode)
		}
		if err != nil {
			return err
		}
		answer, err := commit.RequestWith(ctx, pr.client.Client)
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return err
	})
}

// commit commits the transaction. After an error the outcome is unknown until the mark is read again.
func (pr *producer) commit(ctx context.Context) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = pr.name, pr.id, pr.epoch, true
	return pr.client.ask(ctx, func(ctx context.Context) error {
		got, err := req.RequestWith(ctx, pr.client.Client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(got.ErrorCode)
	})
}

// abort spares consumers the wait for the transaction timeout. It bumps the epoch instead of sending EndTxn, so that
// the partitions also reject a Produce request that is still in flight.
func (pr *producer) abort() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = pr.bumpEpoch(ctx) // on failure, the next producer aborts the transaction
}
