package pipelines

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// DefaultLetterLimits is the default retention of a dead-letter topic.
var DefaultLetterLimits = catalog.Retention{MaxAgeMs: (30 * 24 * time.Hour).Milliseconds(), MaxBytes: 64 << 20}

// restartSpare is about what a restart takes, the lease of a lost worker included.
const restartSpare = 5 * time.Second

// unseenFor is how long it is not asked again whether letters were dropped.
const unseenFor = 10 * time.Second

// unseenLimit bounds the question: a status does not wait for a log that is away.
const unseenLimit = time.Second

// forgetful warns of topics that keep records for less time than a restart goes back.
func (s *Service) forgetful(state *catalog.State, reads []string, interval time.Duration) (warnings []pipelinefile.Problem) {
	if interval == 0 {
		interval = s.options.Interval
	}
	needed := interval + restartSpare
	for _, key := range reads {
		namespace, name, _ := strings.Cut(key, "/")
		t, ok := state.Topic(namespace, name)
		if !ok {
			continue
		}
		if kept := time.Duration(t.Retention.MaxAgeMs) * time.Millisecond; kept > 0 && kept < needed {
			warnings = append(warnings, pipelinefile.Problem{
				Message: fmt.Sprintf("topic %s retains records for %s, but a restart resumes from the last checkpoint, which may be %s old; records that "+
					"expire in between are lost (data_lost)", t.Name, kept, interval),
				Hint: fmt.Sprintf("run weir topic set %s --max-age %s (or longer), or shorten checkpoint.interval", t.Name, 2*needed),
			})
		}
	}
	return warnings
}

// unseen is what was found of a pipeline's dead letters.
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
	} else if n, err := jetstream.Unseen(ctx, s.options.Topics.Conn(), topics.Convert(t), p.Name); err == nil {
		known.messages = n // else as before: others complain of a log that does not answer
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unseen) >= maxUses {
		clear(s.unseen)
	}
	s.unseen[p.UID] = known
	return known.messages
}

// limitedLetters is the topic of a pipeline's dead letters, if it does not keep them for ever.
func (s *Service) limitedLetters(ctx context.Context, p *catalog.Pipeline) *catalog.Topic {
	u, err := s.usesOf(ctx, p)
	if err != nil || u.letters == "" {
		return nil
	}
	namespace, name, _ := strings.Cut(u.letters, "/")
	if t, ok := s.view().Topic(namespace, name); ok && t.Retention != (catalog.Retention{}) {
		return t
	}
	return nil
}

// sawLetters notes up to where somebody has seen a pipeline's dead letters.
func (s *Service) sawLetters(ctx context.Context, p *catalog.Pipeline, upTo uint64) error {
	t := s.limitedLetters(ctx, p)
	if t == nil || upTo == 0 {
		return nil
	}
	err := jetstream.MarkSeen(ctx, s.options.Topics.Conn(), topics.Convert(t), p.Name, upTo)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unseen, p.UID)
	return err
}
