package nats

import (
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// proveAbsent returns a condition that holds only while the next message has not been stored. It returns nil if it has
// advanced the progress instead.
func (p *publication) proveAbsent(ctx context.Context) (*precondition, error) {
	subject := string(p.entries[p.next()].subject)
	newest, err := p.get(ctx, p.Stream, selector{Last: subject})
	if err != nil || p.recognize(&newest) {
		return nil, err
	}
	shared := newest.sequence > p.sequence
	if shared {
		if found, err := p.search(ctx, subject, &p.searched, newest.sequence-1); found || err != nil {
			return nil, err
		}
		p.searched = newest.sequence
	}
	info, err := p.info(ctx, p.Stream)
	if err != nil {
		return nil, err
	}
	if proceed, err := p.checkEvidence(ctx, info, shared); !proceed {
		return nil, err
	}
	p.stream = info
	quiet := p.last == info.State.LastSeq
	if p.last = info.State.LastSeq; quiet && newest.sequence == 0 { // unlike an empty subject, this state cannot recur
		return &precondition{jetstream.ExpectedLastSeqHeader, p.last}, nil
	}
	return &precondition{jetstream.ExpectedLastSubjSeqHeader, newest.sequence}, nil
}

// recognize advances the progress if a message is a newer one of this writer.
func (p *publication) recognize(m *message) bool {
	checkpoint, count, ours := m.origin(p.writer)
	if !ours || m.sequence <= p.sequence {
		return false
	}
	p.advance(m.sequence, checkpoint, int(count))
	return true
}

// search looks for a newer message of this writer between two sequence numbers, and moves the first one.
func (p *publication) search(ctx context.Context, filter string, after *uint64, through uint64) (bool, error) {
	for *after = max(*after, p.sequence); *after < through; {
		m, err := p.get(ctx, p.Stream, selector{Sequence: *after + 1, Next: filter})
		if err != nil || m.sequence == 0 {
			return false, err
		}
		if p.recognize(&m) {
			return true, nil
		}
		*after = m.sequence
	}
	return false, nil
}

// checkEvidence reports whether the next message can be sent, given that the stream does not contain it.
func (p *publication) checkEvidence(ctx context.Context, info *jetstream.StreamInfo, shared bool) (bool, error) {
	replaced := recreated(info, p.created, p.sequence > 0 && info.State.LastSeq == p.sequence) || info.State.LastSeq < p.sequence
	if !replaced {
		if removed, err := p.mayBeRemoved(ctx, info, shared); !removed || err != nil {
			return err == nil, err
		}
		if found, err := p.search(ctx, p.Pattern, new(uint64), info.State.LastSeq); found || err != nil {
			return false, err
		}
	}
	switch again := p.Bucket || p.txn.Doubt == connector.PublishAgain; { // an upsert can be repeated
	case again && replaced:
		p.progress, p.searched, p.last = progress{created: info.Created.UnixNano()}, 0, 0
	case again:
		return true, nil
	case p.txn.Doubt == connector.AssumePublished:
		p.advance(min(p.sequence, info.State.LastSeq), p.txn.Checkpoint, len(p.entries))
	default:
		return false, fmt.Errorf("%w: stream %q no longer contains all messages from sequence %d on", connector.ErrInDoubt, p.Stream, p.sequence)
	}
	return false, nil
}

// mayBeRemoved reports whether the stream can have stored the next message and removed it. A per-subject limit does that
// only if the subject is shared, which means that it has a newer message from another publisher.
func (p *publication) mayBeRemoved(ctx context.Context, info *jetstream.StreamInfo, shared bool) (bool, error) {
	switch state := &info.State; {
	case state.FirstSeq > p.sequence+1:
		return true, nil
	case state.LastSeq == p.sequence, state.NumDeleted == 0, state.NumDeleted == p.Deleted, info.Config.MaxMsgsPerSubject > 0 && !shared:
		return false, nil
	case p.Bucket:
		return true, nil
	}
	details, err := p.info(ctx, p.Stream, jetstream.WithDeletedDetails(true))
	if err != nil {
		return false, err
	}
	return details.State.FirstSeq > p.sequence+1 || slices.ContainsFunc(details.State.Deleted, func(n uint64) bool { return n > p.sequence }), nil
}
