package jetstream

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
)

// Standing is the state of a topic's streams, whatever the topic's own incarnation is.
type Standing struct {
	Incarnation uint64 // 0: no client of ours made it
	Messages    uint64
	Bytes       uint64
	Replicas    int   // servers that are to keep it; the lowest number of any stream
	Behind      int   // replicas that are not there or not up to date
	LastStored  int64 // when the newest message was stored, in Unix nanoseconds; 0 if there are no messages
	// DuplicateWindow is the shortest time for which any of the streams deduplicates messages by their ID.
	DuplicateWindow time.Duration
	// resendWindow is how long a message with an ID can be sent again without the streams containing it twice.
	resendWindow time.Duration
}

func standingOf(states []state) Standing {
	out := Standing{Incarnation: states[0].incarnation, Replicas: states[0].replicas, DuplicateWindow: states[0].window, resendWindow: math.MaxInt64}
	for _, s := range states {
		out.Messages += s.messages
		out.Bytes += s.bytes
		out.Behind += s.behind
		if s.messages > 0 {
			out.LastStored = max(out.LastStored, s.lastStored)
		}
		out.Replicas = min(out.Replicas, s.replicas)
		out.DuplicateWindow = min(out.DuplicateWindow, s.window)
		if s.maxAge == 0 || s.window < s.maxAge { // otherwise a message is deduplicated for as long as it is retained
			out.resendWindow = min(out.resendWindow, s.window)
		}
	}
	return out
}

// Check is Verify, and returns the state of the streams.
func Check(ctx context.Context, nc *nats.Conn, t Topic) (Standing, error) {
	states, err := t.states(func(shard Topic) (state, error) { return shard.verify(ctx, nc) })
	return standingOf(states), err
}

// Stand looks at a topic's streams. It returns ErrNoTopic if there are none, and ErrUnfit if they cannot be the topic's.
func Stand(ctx context.Context, nc *nats.Conn, t Topic) (Standing, error) {
	var states []state
	var missing []string
	var absent error
	for _, shard := range t.Shards() {
		switch s, err := shard.streamInfo(ctx, nc); {
		case errors.Is(err, ErrNoTopic):
			missing, absent = append(missing, shard.Stream), err
		case err != nil:
			return Standing{}, err
		default:
			states = append(states, s)
		}
	}
	switch {
	case len(states) == 0:
		return Standing{}, absent
	case len(missing) > 0:
		return Standing{}, fmt.Errorf("topic %s: %w: some of its streams are missing: %v", t.Name, ErrUnfit, missing)
	case slices.ContainsFunc(states, func(s state) bool { return s.incarnation != states[0].incarnation }):
		return Standing{}, fmt.Errorf("topic %s: %w: the topic's streams were not created together (their IDs differ)", t.Name, ErrUnfit)
	}
	return standingOf(states), nil
}
