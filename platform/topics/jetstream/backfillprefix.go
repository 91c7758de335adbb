package jetstream

import (
	"context"
	"errors"
	"io"

	"github.com/weirstream/weir/platform/record/connector"
)

// Beginning is a separate stream that holds the backfilled prefix of a topic. A reader that starts
// at the earliest record reads that stream, and then the topic's own stream from After. Existing
// readers are not affected.
type Beginning struct {
	Topic, Stream string
	Incarnation   uint64
	After         uint64
}

// beginning returns the topic that is read first.
func (t Topic) beginning() Topic {
	b := t.Begins
	t.Name, t.Stream, t.Incarnation, t.Subject, t.Begins = b.Topic, b.Stream, b.Incarnation, "", nil
	return t.Normalize()
}

// InBeginning reports whether any of the positions, by split, is still in the topic's backfilled
// prefix.
func InBeginning(t Topic, at map[string]connector.Position) bool {
	if t.Begins == nil {
		return false
	}
	for _, here := range at {
		if p, err := parsePosition(here); err == nil && p.Incarnation == t.Begins.Incarnation {
			return true
		}
	}
	return false
}

// begins reports whether a reader must start with the backfilled prefix.
func (s *Source) begins(after connector.Position) bool {
	switch {
	case s.cfg.Topic.Begins == nil:
		return false
	case after == nil:
		return s.cfg.Start.Kind == Earliest
	}
	p, err := parsePosition(after)
	return err == nil && p.Incarnation == s.cfg.Topic.Begins.Incarnation
}

// first returns the source of the backfilled prefix, which is created once.
func (s *Source) first() *Source {
	s.making.Lock()
	defer s.making.Unlock()
	if s.before == nil {
		cfg := s.cfg
		cfg.Topic, cfg.Bound = s.cfg.Topic.beginning(), connector.UntilEnd
		s.before = &Source{cfg: cfg, nc: s.nc, tally: newTally(cfg.Topic), hold: s.hold}
	}
	return s.before
}

// openBegun opens a reader that starts with the backfilled prefix.
func openBegun(ctx context.Context, s *Source, partition int, after connector.Position) (connector.Reader, error) {
	r, err := openReader(ctx, s.first(), partition, after, s.cfg.Start)
	if err != nil {
		return nil, err
	}
	return &begun{Reader: r, source: s, partition: partition}, nil
}

// begun reads a partition of both streams.
type begun struct {
	connector.Reader // of the prefix, then of the topic's own stream
	source           *Source
	partition        int
	own              bool
}

// Hooks implements connector.HookProvider. The hooks are not copied, because Next replaces the embedded reader.
func (r *begun) Hooks() connector.ReaderHooks {
	return connector.ReaderHooks{Waiting: r.Waiting, Superseded: r.Superseded}
}

// Next switches to the topic's own stream at the end of the backfilled prefix.
func (r *begun) Next(ctx context.Context) (connector.Fetch, error) {
	fetch, err := r.Reader.Next(ctx)
	if r.own {
		return fetch, err
	}
	if err == nil {
		fetch.Drained = false // the topic's own stream follows
		return fetch, nil
	}
	if !errors.Is(err, io.EOF) {
		return fetch, err
	}
	next, err := openReader(ctx, r.source, r.partition, nil, Start{Kind: AtSequence, Sequence: r.source.cfg.Topic.Begins.After + 1})
	if err != nil {
		return connector.Fetch{}, err
	}
	before := r.Reader
	r.Reader, r.own = next, true
	return connector.Fetch{After: next.Position()}, before.Close()
}

// Waiting implements connector.ReaderHooks.Waiting.
func (r *begun) Waiting(ctx context.Context) (uint64, error) {
	return r.Reader.(*reader).Waiting(ctx)
}
