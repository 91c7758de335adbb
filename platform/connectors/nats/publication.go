package nats

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// markHeader contains the writer, the checkpoint and the number of the message within its transaction.
	markHeader = "Weir-Output"
	// maxChain and maxChainBytes limit the messages that are in flight.
	maxChain      = 1000
	maxChainBytes = 4 << 20
	// maxConflicts is the number of consecutive failed conditions after which the sink reports a retry.
	maxConflicts = 100
)

// conflictCodes are JetStream's errors for a wrong last message ID or sequence number.
var conflictCodes = []jetstream.ErrorCode{10070, 10071, 10163, 10164}

// progress is the newest message of a writer that is known to have been stored.
type progress struct {
	created    int64 // of the stream
	sequence   uint64
	checkpoint uint64
	count      int
}

// publication stores the messages of one transaction in order, each exactly once.
//
// The messages are sent in chains. The first one requires that its subject has not changed since the message was found to
// be absent. Each other one is stored only directly after its predecessor in this chain. The stream therefore
// always contains a prefix of the writer's output, however many processes publish it.
type publication struct {
	*client
	destination
	txn     *connector.Transaction
	writer  string
	entries []entry

	progress
	searched uint64 // the next message is absent up to this sequence number
	last     uint64 // the stream's last known sequence number
	chain    int    // the maximum length of the next chain
	stream   *jetstream.StreamInfo
}

// Publish implements connector.Sink.
func (s *sink) Publish(ctx context.Context, t connector.Transaction) error {
	entries, err := parseEntries(t.Chunks)
	if err != nil || len(entries) == 0 {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil {
		s.publisher.server, s.newest = &s.server, map[connector.WriterID]progress{}
	}
	if t.Doubt == connector.AssumePublished {
		s.assumed = t.Checkpoint
	}
	p := &publication{client: &s.publisher, txn: &t, writer: writerToken(t.Writer), entries: entries, chain: maxChain}
	if json.Unmarshal(t.Meta, &p.destination) != nil {
		return errDamaged
	}
	if p.progress = s.newest[t.Writer]; p.created != p.Created || p.sequence <= p.Last {
		p.progress = progress{created: p.Created, sequence: p.Last}
	}
	p.last = p.sequence
	var final error // retrying cannot resolve it
	err = p.persist(ctx, "write to nats:"+p.Stream, func() error {
		lost, err := s.findLoss(ctx, t.Previous)
		if lost != nil {
			final = lost
			return nil //nolint:nilerr // final carries the error
		}
		if err == nil {
			err = p.run(ctx)
		}
		if errors.Is(err, connector.ErrInDoubt) {
			final, err = err, nil
		}
		return err
	})
	s.newest[t.Writer] = p.progress
	return cmp.Or(err, final)
}

// next returns the index of the first message that is not known to be stored.
func (p *publication) next() int {
	switch {
	case p.checkpoint < p.txn.Checkpoint:
		return 0
	case p.checkpoint > p.txn.Checkpoint:
		return len(p.entries)
	}
	return p.count
}

func (p *publication) advance(sequence, checkpoint uint64, count int) {
	p.sequence, p.checkpoint, p.count = sequence, checkpoint, count
	p.searched, p.last = 0, max(p.last, sequence)
}

func (p *publication) run(ctx context.Context) error {
	for conflicts := 0; p.next() < len(p.entries); conflicts++ {
		if conflicts == maxConflicts {
			return &connector.Fault{Text: fmt.Sprintf("other publishers keep changing subject %q; give the sink its own subjects", p.entries[p.next()].subject)}
		}
		before := p.progress
		condition, err := p.proveAbsent(ctx)
		if condition != nil {
			err = p.send(ctx, *condition)
		}
		if err = p.classify(err); err != nil {
			return err
		}
		if p.progress != before {
			conflicts = 0
			connector.ReportProgress(ctx)
		}
	}
	return nil
}

// classify returns nil if the publication can continue after an error.
func (p *publication) classify(err error) error {
	var code jetstream.ErrorCode
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		code = api.ErrorCode
	}
	switch {
	case slices.Contains(conflictCodes, code), errors.Is(err, jetstream.ErrInvalidJSAck): // the latter is a subscriber's reply
		return nil
	case code != messageTooLarge && !errors.Is(err, nats.ErrMaxPayload):
		return err
	case p.txn.Doubt != connector.AssumePublished:
		return fmt.Errorf("%w: %v", connector.ErrUnpublishable, err)
	}
	p.advance(p.sequence, p.txn.Checkpoint, p.next()+1)
	return nil
}
