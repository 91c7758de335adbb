package jetstream

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of publishing a transaction.
const (
	parallelPartitions = 16 // partitions of a transaction that are published at a time
	chunkAttempts      = 5  // tries of one chunk before the caller is asked to try again later
)

// publisher rolls committed transactions forward in one stream.
//
// A writer's subject in a partition holds its chunks alone, and every chunk says
// what must stand before it there. So the subject's last message tells how far a
// transaction has come, whoever brought it there, and a chunk is stored once
// however often it is sent. (A zombie does no harm: it sends the same bytes.)
// Where the topic's limits have removed that message, the writer's ledger tells.
type publisher struct {
	nc      *nats.Conn
	topic   Topic
	batches batchLimits
	end     *endCache
	watch   *streamWatch
	sends   sendHistory

	mu    sync.Mutex
	known map[string]knownEnd // of subjects that were published to from here
	// verified contains the subjects whose marks were checked. The sequence is 0 if the message had been removed.
	verified map[string]knownEnd
	ledgers  map[string]*ledger // by writer; the next entry is refused if somebody else has written
}

func newPublisher(nc *nats.Conn, t Topic) *publisher {
	return &publisher{nc: nc, topic: t, watch: t.watch(nc), end: acquireEndCache(questioned{nc, t.Stream}), known: make(map[string]knownEnd), verified: make(map[string]knownEnd), ledgers: make(map[string]*ledger)}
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
		return fmt.Errorf("cannot publish transaction %d of %s: %w", t.Checkpoint, t.Writer, err)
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
			return ts[0], fmt.Errorf("cannot look up transaction %d of %s: %w", ts[0].Checkpoint, ts[0].Writer, err)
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
	record := func(runs []*run, l *ledger) error {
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
	}
	err := p.roll(ctx, t, record)
	if errors.Is(err, ErrOvertaken) { // a failed predecessor can have one entry in flight
		err = p.roll(ctx, t, record)
	}
	if err != nil {
		return fmt.Errorf("cannot look up transaction %d of %s: %w", t.Checkpoint, t.Writer, err)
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

// runs splits a transaction by the partitions of the publisher's stream.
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
		case err == nil && !p.topic.Holds(partition):
		case err == nil:
			byPartition[partition] = append(byPartition[partition], c)
		case t.Doubt != connector.AssumePublished:
			return nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
	}
	for partition, chunks := range byPartition {
		if len(chunks) > 0 {
			runs = append(runs, &run{publisher: p, meta: meta.of(p.topic), txn: t, chunks: chunks, partition: partition, subject: p.topic.writerSubject(partition, writerToken(t.Writer))})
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
	if len(runs) == 1 {
		return do(runs[0])
	}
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
