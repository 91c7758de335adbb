package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of publishing a transaction.
const (
	parallelPartitions = 16 // partitions of a transaction that are published at a time
	chunkAttempts      = 5  // tries of one chunk before the caller is asked to try again later
)

// publisher rolls committed transactions forward.
//
// A writer's subject in a partition holds its chunks alone, and every chunk says
// what must stand before it there. So the subject's last message tells how far a
// transaction has come, whoever brought it there, and a chunk is stored once
// however often it is sent. (A zombie does no harm: it sends the same bytes.)
// Where the topic's limits have removed that message, the writer's ledger tells.
type publisher struct {
	nc    *nats.Conn
	topic Topic

	mu      sync.Mutex
	known   map[string]knownEnd // of subjects that were published to from here
	ledgers map[string]*ledger  // by writer; the next entry is refused if somebody else has written
}

func newPublisher(nc *nats.Conn, t Topic) *publisher {
	return &publisher{nc: nc, topic: t, known: make(map[string]knownEnd), ledgers: make(map[string]*ledger)}
}

// knownEnd is a subject's last message, as far as this process knows: it saves
// asking, and a wrong one is refused by the server. It is trusted only for
// transactions after that checkpoint.
type knownEnd struct{ sequence, checkpoint uint64 }

func (p *publisher) publish(ctx context.Context, t connector.Transaction) error {
	err := p.roll(ctx, t, func(runs []*run, l *ledger) error {
		if err := each(runs, func(r *run) error { return r.begin(ctx) }); err != nil {
			return err
		}
		if l != nil {
			return l.publish(ctx, runs)
		}
		return each(runs, func(r *run) error { return r.do(ctx, len(r.chunks)) })
	})
	if err != nil {
		return fmt.Errorf("publish transaction %d of %s: %w", t.Checkpoint, t.Writer, err)
	}
	return nil
}

// interrupted returns the one of a writer's transactions whose publication may have been interrupted: the last that the
// ledger reports as started, or else the first.
func (p *publisher) interrupted(ctx context.Context, ts []connector.Transaction) (connector.Transaction, error) {
	at := 0
	if len(ts) > 1 && p.topic.forgets() {
		l, err := p.ledger(ctx, ts[0].Writer)
		if err != nil {
			return ts[0], fmt.Errorf("look for transaction %d of %s: %w", ts[0].Checkpoint, ts[0].Writer, err)
		}
		l.mu.Lock()
		for at+1 < len(ts) && ts[at+1].Checkpoint <= l.entry.Checkpoint {
			at++
		}
		l.mu.Unlock()
	}
	return ts[at].Loaded(ctx)
}

// secure notes how far a transaction has come while its topic still tells. What is in
// doubt stays so.
func (p *publisher) secure(ctx context.Context, t connector.Transaction) error {
	err := p.roll(ctx, t, func(runs []*run, l *ledger) error {
		if l == nil {
			return nil
		}
		err := each(runs, func(r *run) error {
			if err := r.begin(ctx); !errors.Is(err, connector.ErrInDoubt) {
				return err
			}
			return nil
		})
		if err != nil || l.entry.Checkpoint > t.Checkpoint {
			return err
		}
		return l.note(ctx, runs, nil)
	})
	if err != nil {
		return fmt.Errorf("look for transaction %d of %s: %w", t.Checkpoint, t.Writer, err)
	}
	return nil
}

// roll does something with a transaction's runs, and with the writer's ledger if the topic
// has limits, or had some when it was prepared.
func (p *publisher) roll(ctx context.Context, t connector.Transaction, do func([]*run, *ledger) error) error {
	runs, err := p.runs(t)
	if err != nil || len(runs) == 0 {
		return err
	}
	if !runs[0].meta.Noted && !p.topic.forgets() {
		return do(runs, nil)
	}
	l, err := p.ledger(ctx, t.Writer)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range runs {
		r.ledger = l
	}
	if err := do(runs, l); err != nil {
		p.forgetLedger(t.Writer)
		return err
	}
	return nil
}

// runs parts a transaction by partitions.
func (p *publisher) runs(t connector.Transaction) (runs []*run, err error) {
	if len(t.Chunks) == 0 {
		return nil, nil
	}
	meta, err := parseTxnMeta(t.Meta)
	if err != nil && t.Doubt != connector.AssumePublished {
		return nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	byPartition := make([][][]byte, p.topic.Partitions)
	for _, c := range t.Chunks {
		partition, err := chunkPartition(c)
		if err == nil && partition >= len(byPartition) {
			err = fmt.Errorf("%w: partition %d does not exist; the topic has %d partitions", errChunk, partition, len(byPartition))
		}
		switch {
		case err == nil:
			byPartition[partition] = append(byPartition[partition], c)
		case t.Doubt != connector.AssumePublished:
			return nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
	}
	for partition, chunks := range byPartition {
		if len(chunks) > 0 {
			runs = append(runs, &run{publisher: p, meta: meta, txn: t, chunks: chunks, partition: partition, subject: p.topic.writerSubject(partition, writerToken(t.Writer))})
		}
	}
	return runs, nil
}

// ledger is the writer's, with its last entry.
func (p *publisher) ledger(ctx context.Context, w connector.WriterID) (*ledger, error) {
	name := writerToken(w)
	p.mu.Lock()
	l := p.ledgers[name]
	p.mu.Unlock()
	if l != nil {
		return l, nil
	}
	l, err := openLedger(ctx, p.nc, p.topic, name)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ledgers[name] = l
	return l, nil
}

func (p *publisher) forgetLedger(w connector.WriterID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.ledgers, writerToken(w))
}

// each does something for all partitions, some at a time.
func each(runs []*run, do func(*run) error) error {
	var wg sync.WaitGroup
	slots := make(chan struct{}, parallelPartitions)
	errs := make([]error, len(runs))
	for i, r := range runs {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = do(r)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// run publishes one transaction's chunks of one partition.
type run struct {
	*publisher
	meta      txnMeta
	txn       connector.Transaction
	partition int
	subject   string
	chunks    [][]byte
	ledger    *ledger // nil: the topic keeps its messages

	next   int    // chunk to publish, from 0
	expect uint64 // sequence of the subject's last message
	later  uint64 // the transaction of that message, if it is a later one
	found  bool   // that is certain
	going  bool   // chunks may have been sent from here
	unsure bool   // chunk next was sent, and there was no answer
}

// settled is how far it has come, with nothing on its way.
func (r *run) settled() settled {
	if r.next == 0 {
		return settled{}
	}
	return settled{Chunks: r.next, Last: r.expect}
}

// begin finds out how far the transaction has come.
func (r *run) begin(ctx context.Context) error {
	last := r.knownEnd()
	r.expect = last.sequence
	if last.checkpoint == 0 || last.checkpoint >= r.txn.Checkpoint || r.ledger != nil && r.ledger.entry.Checkpoint >= r.txn.Checkpoint {
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	r.found = true
	if r.next == len(r.chunks) {
		r.remember()
	}
	return nil
}

func (r *run) knownEnd() knownEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known[r.subject]
}

// do publishes the next chunks, as many as are given.
func (r *run) do(ctx context.Context, most int) error {
	r.going = true
	end := min(r.next+most, len(r.chunks))
	for attempts := 0; r.next < end; {
		sequence, err := r.send(ctx)
		if err == nil {
			r.next, r.expect, r.unsure, attempts = r.next+1, sequence, false, 0
			continue
		}
		if errors.Is(err, connector.ErrUnpublishable) && r.txn.Doubt == connector.AssumePublished {
			r.next, attempts = r.next+1, 0
			continue
		}
		r.unsure = r.unsure || !wrongSequence(err)
		attempts++
		r.forget()
		if ctx.Err() != nil || attempts == chunkAttempts || errors.Is(err, connector.ErrPermanent) {
			return err
		}
		// Wrong sequence, or no answer: what the leader holds says which.
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	if r.next == len(r.chunks) {
		r.remember()
	}
	return nil
}

// remember is for a run that is whole.
func (r *run) remember() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known[r.subject].sequence < r.expect {
		r.known[r.subject] = knownEnd{r.expect, max(r.txn.Checkpoint, r.later)}
	}
}

func (r *run) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.known, r.subject)
}

func (r *run) send(ctx context.Context) (uint64, error) {
	c := r.chunks[r.next]
	h, data, err := chunkMessage(c)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	mark := txnMark{r.txn.Checkpoint, r.next + 1, len(r.chunks), chunkDigest(c)}
	h[headerTxn] = []string{mark.String()}
	h[headerExpect] = []string{strconv.FormatUint(r.expect, 10)}
	pad(h)
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	answer, err := r.nc.RequestMsgWithContext(ctx, &nats.Msg{Subject: r.subject, Header: h, Data: data})
	if err == nil {
		err = failpoint.Hit(failpoint.SinkAckLost)
	}
	var sequence uint64
	if err == nil {
		sequence, err = readAck(answer)
	}
	if refusedForGood(err) {
		return 0, fmt.Errorf("%w: chunk %d of %d: %w", connector.ErrUnpublishable, mark.chunk, mark.of, err)
	}
	if err != nil {
		return 0, fmt.Errorf("publish chunk %s: %w", mark, err)
	}
	return sequence, failpoint.Hit(failpoint.SinkChunkPublished)
}

// look asks the stream's leader how far the transaction has come.
func (r *run) look(ctx context.Context) error {
	m, ok, err := r.topic.message(ctx, r.nc, messageQuery{Last: r.subject})
	if err != nil {
		return err
	}
	if !ok {
		return r.lookAtEmpty(ctx)
	}
	mark, err := parseTxnMark(m.headers().Get(headerTxn))
	if err != nil {
		return r.doubt(m.Sequence, fmt.Sprintf("message %d on the writer's subject %s was not written by this writer: %v", m.Sequence, r.subject, err))
	}
	r.expect, r.unsure = m.Sequence, false
	switch {
	case mark.checkpoint > r.txn.Checkpoint: // a later one stands there, so this one is whole
		r.next, r.later = len(r.chunks), mark.checkpoint
	case mark.checkpoint < r.txn.Checkpoint:
		r.next = 0
	case mark.of != len(r.chunks) || mark.digest != chunkDigest(r.chunks[mark.chunk-1]):
		return r.doubt(m.Sequence, fmt.Sprintf("message %d on subject %s belongs to the same checkpoint but has different content", m.Sequence, r.subject))
	default:
		r.next = mark.chunk
	}
	return nil
}

// lookAtEmpty decides when the subject holds nothing. If nothing behind the last
// sequence at Prepare was removed, nothing of the transaction was there. Otherwise the
// ledger may tell.
func (r *run) lookAtEmpty(ctx context.Context) error {
	s, err := r.topic.streamInfo(ctx, r.nc)
	if err != nil {
		return err
	}
	same := s.incarnation == r.meta.Incarnation && r.topic.Stream == r.meta.Stream && s.last >= r.meta.Last
	if same && r.ledger != nil && r.going && !r.unsure && s.last >= r.expect {
		if err := r.ledger.mine(ctx); err != nil {
			return err
		}
		r.expect = 0 // the chunks up to next were there, and the topic's limits have removed them
		return nil
	}
	if same && r.ledger != nil && !r.going {
		if done, ok := r.ledger.of(r); ok && s.first > done.Last {
			r.next, r.expect = done.Chunks, 0
			return nil
		}
	}
	switch {
	case s.incarnation != r.meta.Incarnation || r.topic.Stream != r.meta.Stream:
		return r.doubt(0, fmt.Sprintf("stream %s (incarnation %d) was recreated; the transaction was prepared for stream %s, incarnation %d",
			r.topic.Stream, s.incarnation, r.meta.Stream, r.meta.Incarnation))
	case !same:
		return r.doubt(0, fmt.Sprintf("stream %s was recreated or truncated: its last sequence is %d, but was %d", r.topic.Stream, s.last, r.meta.Last))
	case s.first > r.meta.Last+1:
		return r.doubt(0, fmt.Sprintf("stream %s starts at sequence %d, so messages published after sequence %d may have been removed while partition %d was "+
			"being published; the topic's retention must cover the output of several checkpoints and the longest downtime of the pipeline",
			r.topic.Stream, s.first, r.meta.Last, r.partition))
	}
	r.next, r.expect = 0, 0
	return nil
}

// doubt does as the user decided where nothing tells how far the transaction has
// come; last is the sequence of the subject's last message.
func (r *run) doubt(last uint64, why string) error {
	r.expect = last
	switch r.txn.Doubt {
	case connector.AssumePublished:
		r.next = len(r.chunks)
	case connector.PublishAgain:
		r.next = 0
	default:
		return fmt.Errorf("%w: %s", connector.ErrInDoubt, why)
	}
	return nil
}
