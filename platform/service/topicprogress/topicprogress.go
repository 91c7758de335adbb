// Package topicprogress carries event time from the pipelines that write to a topic to its readers (ADR 147).
//
// It derives the progress of writers from the catalog and their published checkpoints, and stores nothing itself. Work is
// done on request, in rounds. A round uses one state of the catalog, and reads the ends of topics after that state, so the
// ends include all output that the state shows as published.
package topicprogress

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// roundLength is how long requests share a round.
const roundLength = 50 * time.Millisecond

// Options configures a Service.
type Options struct {
	Catalog func() *catalog.State
	Graph   func(context.Context, *catalog.Pipeline) (*jobgraph.Graph, error)
	Blobs   blob.Store
	// Ends is jetstream.ReadEnds for a topic in the catalog. It returns connector.ErrPermanent if there is no such topic.
	Ends  func(ctx context.Context, namespace, topic string, known *jetstream.Ends) (*jetstream.Ends, error)
	Clock func() time.Time
	Log   *slog.Logger
}

// Service runs on the leader. It is safe for concurrent use.
type Service struct {
	options Options

	mu         sync.Mutex
	namespaces map[string]*namespace
}

// namespace is the state for the topics of one namespace.
type namespace struct {
	*Options
	name string
	lock chan struct{} // guards the fields below, and all that they refer to

	round    uint64
	now      time.Time       // when the round started
	indexed  *catalog.State  // the state that the round uses
	outdated map[string]bool // the UIDs of the pipelines that differ from that state

	pipelines  map[string]*pipeline // by UID
	writers    map[string][]*writer // by topic, like the following maps; nil if they are outdated
	readers    map[string][]*reader
	downstream map[string]map[string]bool
	ends       map[string]topicEnds
	// followers are the UIDs of the pipelines whose event time a writer can advance. The map is replaced, never modified.
	followers map[string]bool
}

type topicEnds struct {
	*jetstream.Ends
	round uint64
}

// New returns a Service.
func New(o Options) *Service { return &Service{options: o, namespaces: map[string]*namespace{}} }

// with calls f with a locked namespace whose round is current.
func (s *Service) with(ctx context.Context, name string, f func(*namespace) error) error {
	n := s.namespace(name)
	select {
	case n.lock <- struct{}{}:
		defer func() { <-n.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if now := n.Clock(); now.Sub(n.now).Abs() >= roundLength {
		if err := n.index(ctx, n.Catalog()); err != nil {
			return err
		}
		n.round, n.now = n.round+1, now
	}
	return f(n)
}

func (s *Service) namespace(name string) *namespace {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.namespaces[name] == nil {
		state := s.options.Catalog()
		maps.DeleteFunc(s.namespaces, func(other string, _ *namespace) bool {
			_, exists := state.Namespace(other)
			return !exists && other != catalog.DefaultNamespace
		})
		s.namespaces[name] = &namespace{Options: &s.options, name: name, lock: make(chan struct{}, 1), pipelines: map[string]*pipeline{}, outdated: map[string]bool{}}
	}
	return s.namespaces[name]
}

// endsOf returns the ends of a topic, which it reads once per round.
func (n *namespace) endsOf(ctx context.Context, topic string) (*jetstream.Ends, error) {
	if known := n.ends[topic]; known.round != n.round {
		ends, err := n.Ends(ctx, n.name, topic, known.Ends)
		if err != nil {
			return nil, err
		}
		n.ends[topic] = topicEnds{ends, n.round}
	}
	return n.ends[topic].Ends, nil
}

// Writers returns the progress of the writers that hold a source.
func (s *Service) Writers(ctx context.Context, request source.WritersRequest) (out source.Writers, err error) {
	err = s.with(ctx, request.Namespace, func(n *namespace) (err error) {
		r := &reader{topic: request.Topic, time: request.Time}
		if p := n.pipelines[request.Pipeline]; p != nil && p.readers[request.Source] != nil { // otherwise it is a query
			r.feeds = p.readers[request.Source].feeds
		}
		if out, err = n.progress(ctx, r); err == nil && (request.Ends || len(out.Writers) > 0) {
			out.Ends, err = n.endsOf(ctx, r.topic)
		}
		return err
	})
	return out, err
}

func (n *namespace) progress(ctx context.Context, r *reader) (source.Writers, error) {
	now := n.Clock()
	out := source.Writers{Age: now.Sub(n.now)}
	writers, err := n.writersOf(ctx, r)
	for _, w := range writers {
		out.Writers = append(out.Writers, w.progress(r.time, now))
	}
	return out, err
}

// Holder returns the writer that is most responsible for the watermark of a source being below a time.
func (s *Service) Holder(ctx context.Context, p *catalog.Pipeline, sourceID string, below int64) (out diagnose.Writer, err error) {
	err = s.with(ctx, p.Namespace, func(n *namespace) error {
		own := n.pipelines[p.UID]
		if own == nil || own.readers[sourceID] == nil {
			return nil
		}
		r := own.readers[sourceID]
		writers, err := n.writersOf(ctx, r)
		for _, w := range writers {
			progress := w.progress(r.time, n.now)
			if progress.Watermark >= below || progress.Behind <= busyAfter {
				continue
			}
			if w.cause != nil && n.now.Sub(w.caughtUp) > busyAfter {
				out = diagnose.Writer{Pipeline: w.pipeline.Name, Unread: w.cause.pipeline.Name, State: diagnose.State(w.cause.pipeline.Job.State)}
				break
			}
			out, below = diagnose.Writer{Pipeline: w.pipeline.Name}, progress.Watermark+1
		}
		return err
	})
	return out, err
}
