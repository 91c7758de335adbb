package deadletters

import (
	"context"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// unseenFor is how long the number of dropped dead letters is cached.
const unseenFor = 10 * time.Second

// unseenLimit is the timeout of that query, so that a status request does not wait for an unavailable JetStream.
const unseenLimit = time.Second

// unseen is the cached number of a pipeline's dropped dead-letter messages.
type unseen struct {
	messages uint64
	asked    time.Time
}

// LettersDropped returns the number of dead-letter messages that retention removed before they were
// listed or replayed.
func (s *Service) LettersDropped(ctx context.Context, p *catalog.Pipeline) uint64 {
	s.mu.Lock()
	known := s.unseen[p.UID]
	s.mu.Unlock()
	if time.Since(known.asked) < unseenFor {
		return known.messages
	}
	known.asked = time.Now()
	ctx, cancel := context.WithTimeout(ctx, unseenLimit)
	defer cancel()
	if t := s.limitedLetters(ctx, p); t == nil {
		known.messages = 0
	} else if n, err := jetstream.Unseen(ctx, s.Options.Topics.Conn(), topics.Convert(t), p.Name); err == nil {
		known.messages = n // after an error the old value is kept; other checks report an unavailable JetStream
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unseen) >= pipelines.MaxUses {
		clear(s.unseen)
	}
	s.unseen[p.UID] = known
	return known.messages
}

// limitedLetters returns a pipeline's dead-letter topic if its retention is limited.
func (s *Service) limitedLetters(ctx context.Context, p *catalog.Pipeline) *catalog.Topic {
	u, err := s.UsesOf(ctx, p)
	if err != nil || u.DeadLetters == "" {
		return nil
	}
	namespace, name, _ := strings.Cut(u.DeadLetters, "/")
	if t, ok := s.Catalog().Topic(namespace, name); ok && t.Retention != (catalog.Retention{}) {
		return t
	}
	return nil
}

// sawLetters records up to which ID a pipeline's dead letters have been viewed.
func (s *Service) sawLetters(ctx context.Context, p *catalog.Pipeline, upTo uint64) error {
	t := s.limitedLetters(ctx, p)
	if t == nil || upTo == 0 {
		return nil
	}
	err := jetstream.MarkSeen(ctx, s.Options.Topics.Conn(), topics.Convert(t), p.Name, upTo)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unseen, p.UID)
	return err
}
