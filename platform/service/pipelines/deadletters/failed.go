package deadletters

import (
	"context"
	"errors"
	"slices"

	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Failures describes the dead letters of a pipeline that were neither replayed nor deleted. It ignores those from before the
// pipeline was created or backfilled.
type Failures struct {
	Operators []string // the IDs of the operators that have such dead letters
	// Columns has an entry for each source whose dead letters affect only the readers of some columns.
	Columns map[string][]string
	// Expired is set if retention may have removed such dead letters, whose operators are unknown.
	Expired bool
	// Oversized is set if a stored dead letter, even a handled one, exceeded the size limit of a key.
	Oversized bool
	// Removed is set if any dead letter, even a handled one, may no longer be stored.
	Removed bool

	handled uint64 // the sequence up to which the topic contains none
}

func (f *Failures) add(l *letter) {
	first := !slices.Contains(f.Operators, l.operator)
	if first {
		f.Operators, f.handled = append(f.Operators, l.operator), min(f.handled, l.id/letterRows-1)
	}
	if known := f.Columns[l.operator]; l.missing == nil {
		delete(f.Columns, l.operator)
	} else if first || known != nil {
		f.Columns[l.operator] = slices.Compact(slices.Sorted(slices.Values(append(known, l.missing...))))
	}
}

// handledMarker names the read marker up to which no dead letter of a pipeline was lost to retention.
func handledMarker(p *catalog.Pipeline) string { return "handled." + p.Name }

// Failures returns the unhandled dead letters of a pipeline.
func (s *Service) Failures(ctx context.Context, p *catalog.Pipeline) (f Failures, err error) {
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return f, err
	}
	topic := topics.Convert(t).Normalize()
	stream, err := s.streamOf(ctx, topic)
	if errors.Is(err, nats_js.ErrStreamNotFound) { // the stream is created for the first dead letter
		return f, nil
	}
	if err != nil {
		return f, err
	}
	note, err := s.lettersNote(ctx, p)
	if err != nil {
		return f, err
	}
	state := stream.CachedInfo().State
	f.handled, f.Columns = state.LastSeq, map[string][]string{}
	err = s.scan(ctx, p, 0, func(l *letter) error {
		f.Oversized = f.Oversized || l.time >= p.Created && migrate.IsKeyLimit(l.reason)
		if l.time >= p.Created && !note.Gone.has(l.id) && !note.Done.has(l.id) {
			f.add(l)
		}
		return nil
	})
	latestRemoved := state.FirstTime // an upper bound
	if state.Msgs == 0 {
		latestRemoved = state.LastTime
	}
	if err != nil || latestRemoved.UnixMicro() < p.Created && !latestRemoved.IsZero() {
		return f, err
	}
	removed, err := jetstream.Unseen(ctx, s.Options.Topics.Conn(), topic, handledMarker(p))
	f.Expired, f.Removed = removed > 0, state.Msgs < state.LastSeq
	return f, err
}

// markHandled records which messages contain no unhandled dead letters, so that their removal does not count as a loss. If
// discardExpired is set, that includes the dead letters that have already expired.
func (s *Service) markHandled(ctx context.Context, p *catalog.Pipeline, t *catalog.Topic, discardExpired bool) error {
	f, err := s.Failures(ctx, p)
	if err != nil || f.handled == 0 || f.Expired && !discardExpired {
		return err
	}
	return jetstream.MarkSeen(ctx, s.Options.Topics.Conn(), topics.Convert(t), handledMarker(p), f.handled)
}

func (s *Service) streamOf(ctx context.Context, topic jetstream.Topic) (nats_js.Stream, error) {
	js, err := jsdomain.New(s.Options.Topics.Conn())
	if err != nil {
		return nil, err
	}
	return js.Stream(ctx, topic.Stream)
}
