package views

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// AfterNow makes a read wait for all input that was stored when it began.
	AfterNow = "now"
	// AfterTopics is like AfterNow, but waits for an external source only while its checkpoints report a backlog.
	AfterTopics = "topics"
	// MaxAfterWait is how long a read waits for its positions.
	MaxAfterWait = 30 * time.Second
	// maxPositions is the maximum number of positions per read.
	maxPositions = 100
)

type afterKey struct{}

type after struct {
	text     string
	deadline time.Time
}

// WithAfter returns a context whose reads wait until their views reflect some positions, separated by commas, or AfterNow.
// An empty string changes nothing.
func WithAfter(ctx context.Context, positions string) context.Context {
	if positions == "" {
		return ctx
	}
	return context.WithValue(ctx, afterKey{}, after{positions, time.Now().Add(MaxAfterWait)})
}

// Waits reports whether the reads of a context wait for positions.
func Waits(ctx context.Context) bool { return afterOf(ctx).text != "" }

func afterOf(ctx context.Context) after {
	a, _ := ctx.Value(afterKey{}).(after)
	return a
}

// parsePositions returns the sequences of each topic, by namespace/name. They are nil for the current end.
func (s *Service) parsePositions(namespace, text string) (map[string][]uint64, error) {
	if n := strings.Count(text, ",") + 1; n > maxPositions {
		return nil, problem.Refuse(catalog.ErrTooLarge, "the read has %d positions, but the limit is %d", n, maxPositions)
	}
	out := map[string][]uint64{}
	for part := range strings.SplitSeq(text, ",") {
		p, err := topics.ParsePosition(strings.TrimSpace(part))
		if err != nil {
			return nil, problem.Hint(err, "pass the position that a publication has returned, or %s", AfterNow)
		}
		t, ok := s.options.Node.View().Topic(namespace, p.Topic)
		if !ok || t.Incarnation != p.Incarnation {
			return nil, problem.Refuse(catalog.ErrInvalid, "position %s does not belong to an existing topic of namespace %s", p, namespace)
		}
		key := catalog.Key(namespace, p.Topic)
		if _, repeated := out[key]; repeated {
			p.Sequences = nil
		}
		out[key] = p.Sequences
	}
	return out, nil
}

// awaitView returns when the local catalog has a checkpoint of a view that reflects the positions of ctx.
func (s *Service) awaitView(ctx context.Context, n name) error {
	if !Waits(ctx) {
		return nil
	}
	life, release := context.WithCancel(ctx)
	defer release()
	for attempt := 1; ; attempt++ {
		p, err := s.owner(ctx, n)
		if err == nil {
			_, err = s.Hold(ctx, life, []*catalog.Pipeline{p}, 0)
		}
		if attempt == maxAttempts || !errors.Is(err, errRedefined) || !backoff.Sleep(ctx, hurryEvery) {
			return err
		}
	}
}
