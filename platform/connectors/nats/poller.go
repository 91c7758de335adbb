package nats

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// pollerKind polls the sources that have an option.
func pollerKind(option string) *connector.PollerKind {
	return &connector.PollerKind{
		Requires: option,
		Place: func(_ connector.Env, v connector.Values) string {
			if v.Text(option) == "" {
				return ""
			}
			return "nats " + connector.PlaceOf(v, serverFields)
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values) (connector.Poller, error) {
			s, err := serverOf(sourceSpec, env, v)
			return &poller{client: client{server: &s}}, err
		},
	}
}

// retainsUnread reports whether a stream keeps a message while its pipeline wakes up.
func retainsUnread(info *jetstream.StreamInfo) bool {
	return info.Config.Retention == jetstream.LimitsPolicy && info.Config.MaxMsgsPerSubject <= 0
}

// minSleepAge is the retention that certainly covers a wake-up.
const minSleepAge = 10 * time.Minute

// safeToSleep reports whether a sleeping source cannot fail where an active one would not. A burst can exceed any size limit,
// and the subjects of purged messages are unknown.
func safeToSleep(c *jetstream.StreamConfig, filtered bool) bool {
	displaces := c.Discard == jetstream.DiscardOld && (c.MaxBytes > 0 || c.MaxMsgs > 0)
	return !displaces && (c.MaxAge == 0 || c.MaxAge >= minSleepAge) && (!filtered || c.DenyPurge)
}

// poller detects changes to streams and buckets without creating consumers.
type poller struct {
	mu sync.Mutex
	client
}

// unmatched describes the messages of other subjects that follow the position of a sleeping source.
type unmatched struct {
	through uint64
	since   time.Time
}

// News implements connector.Poller. A permanent error counts as news, so that the pipeline reports it.
func (p *poller) News(ctx context.Context, of []*connector.IdleSource) ([]bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	news, states := make([]bool, len(of)), map[string]*jetstream.StreamInfo{}
	for i, s := range of {
		stream := cmp.Or(s.Options.Text("stream"), bucketStream(s.Options.Text("bucket")))
		err := p.attempt(func() (err error) {
			if states[stream] == nil {
				states[stream], err = p.info(ctx, stream)
			}
			if err == nil {
				news[i], err = p.changed(ctx, s, states[stream])
			}
			return err
		})
		if errors.Is(err, connector.ErrPermanent) {
			news[i] = true
		} else if err != nil {
			return nil, err
		}
	}
	return news, nil
}

func (p *poller) changed(ctx context.Context, s *connector.IdleSource, info *jetstream.StreamInfo) (bool, error) {
	state, last := &info.State, info.State.LastSeq
	for _, text := range s.At {
		at, err := parsePosition(text)
		switch {
		case err != nil:
			return false, err
		case !at.started, at.diverged(info), at.lastReplaced(state):
			return true, nil
		case s.Options.Has("bucket"):
			return at.Last != state.LastSeq || at.Keys != state.NumSubjects, nil
		}
		last = min(last, at.Last)
	}
	switch {
	case len(s.At) == 0, !retainsUnread(info):
		return true, nil
	case last == state.LastSeq, s.Options.Text("subject") == "":
		return last != state.LastSeq, nil
	}
	return p.matched(ctx, s, info, last)
}

// matched reports whether a filtered source has a message to read after last, or must checkpoint a newer position.
func (p *poller) matched(ctx context.Context, s *connector.IdleSource, info *jetstream.StreamInfo, last uint64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	known, ok := s.Known.(unmatched)
	if !ok {
		oldest, err := p.get(ctx, info.Config.Name, selector{Sequence: last + 1})
		if err != nil || oldest.sequence == 0 {
			return true, err
		}
		known = unmatched{last, time.Unix(0, oldest.time)}
	}
	if known.through != info.State.LastSeq {
		m, err := p.get(ctx, info.Config.Name, selector{Sequence: min(known.through, info.State.LastSeq) + 1, Next: s.Options.Text("subject")})
		if err != nil || m.sequence != 0 || known.through > info.State.LastSeq {
			return true, err
		}
	}
	s.Known = unmatched{info.State.LastSeq, known.since}
	return retentionUsed(info, last, cmp.Or(info.TimeStamp, time.Now()).Sub(known.since)) >= wakeAt, nil
}

// Close implements connector.Poller.
func (p *poller) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.close()
	return nil
}
