package backfill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A backfill with a staging graph has to reach exactly the positions of the original pipeline. It reads up to where the
// original was, then up to where that is by then, until little is left. Then the original stops, the backfill reads the
// rest and stops too, and the names are exchanged while neither runs. Each step is one catalog entry.

const (
	lastRound = 20 * time.Second // a round that takes no longer is followed by the pause
	haltLimit = 2 * time.Minute  // the longest pause of the original
)

// handOver takes one step of the cutover, and returns what it waits for. The gate is nil unless the backfill is a member of a
// change set.
func (s *Service) handOver(ctx context.Context, p, old *catalog.Pipeline, g *gate) (waitsFor string, err error) {
	halted := old.Desired == catalog.DesiredStopped
	switch {
	case halted && !pipelines.AtRest(old):
		return fmt.Sprintf("waiting for pipeline %s to pause for the cutover", old.Name), nil
	case halted && old.Job.Unpublished():
		return fmt.Sprintf("waiting for pipeline %s to publish its last checkpoint; if it had failed, resume it, with --accept-data-loss if you have emptied its destination", old.Name), nil
	case !halted && p.Desired == catalog.DesiredStopped && p.Succeeds.Halted != 0:
		// A user has resumed the original during the cutover, which therefore starts over.
		if _, err := s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: p.UID, Desired: catalog.DesiredRunning}); err != nil {
			return "", err
		}
		return "", s.halt(ctx, p, true)
	case !halted && p.Desired == catalog.DesiredStopped:
		return "the backfill is stopped", nil
	}
	staging, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return "", err
	}
	final, err := s.StoredGraph(ctx, p.Succeeds.Graph)
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(staging.Stages, func(st jobgraph.Stage) bool { return lacksUntil(&st.Operators[0]) }) {
		return "", s.upgrade(ctx, p, old, staging)
	}
	if read, ok := storedCheckpoint(staging); ok && read != s.lastCheckpoint(old) {
		return s.followCheckpoint(ctx, p, old, staging, read)
	}
	state, id, err := s.arrival(ctx, p, staging)
	if err != nil {
		return "", err
	}
	if state == connector.BeforeHold {
		if p.Succeeds.Halted != 0 && (p.Job.State == catalog.JobFailed || p.Desired == catalog.DesiredStopped || s.since(p.Succeeds.Halted) > haltLimit) {
			err = s.halt(ctx, p, true)
		}
		return "source " + id + " has not caught up", err
	}
	theirs, err := s.originalProgress(ctx, old, staging)
	if err != nil {
		return "", err
	}
	next, err := holdAt(staging, theirs)
	if err != nil {
		return "", err
	}
	same := next.equals(staging)
	overshot := state == connector.PastHold && pipelines.AnyOperator(final, isOutput) // views may get ahead
	patience := lastRound + 2*time.Duration(p.Current.IntervalMs)*time.Millisecond
	switch {
	case overshot && same:
		if p.Succeeds.Halted != 0 {
			err = s.halt(ctx, p, true)
		}
		return fmt.Sprintf("waiting for pipeline %s to catch up with source %s; the pipeline must be running", old.Name, id), err
	case !overshot && !halted && (same || s.since(p.Current.Applied) < patience):
		if g.passes(Near) {
			return "", s.halt(ctx, p, false)
		}
		if same || s.since(p.Current.Applied) < waitingRound {
			return "", nil
		}
		return "", s.further(ctx, p, next)
	case !same:
		return "", s.further(ctx, p, next)
	case !pipelines.AtRest(p) || p.Job.Unpublished():
		if g.passes(Arrived) && p.Desired == catalog.DesiredRunning {
			if err = s.pause(ctx, p); err == nil {
				err = failpoint.Hit(failpoint.BackfillPaused)
			}
		}
		return "the backfill is pausing for the cutover", err
	}
	return s.exchange(ctx, p, old, final, staging, g)
}

func isOutput(o *jobgraph.Operator) bool { return o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID) }

func lacksUntil(o *jobgraph.Operator) bool {
	c := physical.As[source.Config](o)
	return c != nil && c.Until == nil
}

// upgrade continues a backfill that an earlier release has started. Its sources are topics, and do not report their arrival.
func (s *Service) upgrade(ctx context.Context, p, old *catalog.Pipeline, staging *jobgraph.Graph) error {
	if err := s.Options.Node.RequireFormat(ctx); err != nil {
		return err
	}
	original, err := s.Graph(ctx, old)
	if err != nil {
		return err
	}
	theirs, err := s.LastProgress(ctx, old)
	if err != nil {
		return err
	}
	if staging, err = staging.Clone(); err != nil {
		return err
	}
	for _, o := range staging.Operators() {
		if o.Kind == source.Kind {
			if err := stageSource(o, sourcebound.Counterpart(original, o)); err != nil {
				return err
			}
		}
	}
	next, err := holdAt(staging, theirs)
	if err != nil {
		return err
	}
	return s.further(ctx, p, next)
}

func (s *Service) since(micros int64) time.Duration {
	return time.Duration(s.Now()-micros) * time.Microsecond
}

// arrival returns the state of the source that is furthest from its bounds in the backfill's last checkpoint, and its ID.
func (s *Service) arrival(ctx context.Context, p *catalog.Pipeline, staging *jobgraph.Graph) (state connector.HoldState, id string, err error) {
	progress, err := s.LastProgress(ctx, p)
	if err != nil {
		return state, "", err
	}
	state = connector.AtHold
	for _, o := range staging.Operators() {
		switch hold := progress.Sources[o.ID].Hold; {
		case o.Kind != source.Kind:
		case hold == connector.BeforeHold || p.Job.Last == nil || p.Job.Last.Revision != p.Current.Number:
			return connector.BeforeHold, o.ID, nil
		case hold == connector.PastHold:
			state, id = hold, o.ID
		}
	}
	return state, id, nil
}

func (s *Service) topic(key string) (*catalog.Topic, bool) {
	namespace, name, _ := strings.Cut(key, "/")
	return s.Catalog().Topic(namespace, name)
}

func (s *Service) halt(ctx context.Context, p *catalog.Pipeline, goOn bool) error {
	if _, err := s.Options.Node.Propose(ctx, &catalog.Halt{At: s.Now(), UID: p.UID, GoOn: goOn}); err != nil {
		return err
	}
	if goOn {
		return nil
	}
	return failpoint.Hit(failpoint.WayMade)
}

// further gives a backfill a staging graph with other bounds.
func (s *Service) further(ctx context.Context, p *catalog.Pipeline, next *StagingGraph) (err error) {
	s.Naming().Lock()
	defer s.Naming().Unlock()
	if err := s.PutObject(ctx, objects.Graph(next.Digest), next.Encoded); err != nil {
		return err
	}
	revision := p.Current
	revision.Graph = next.Digest
	_, err = s.Options.Node.Propose(ctx, &catalog.ApplyPipeline{At: s.Now(), Namespace: p.Namespace, Name: p.Name, Revision: revision, Expect: p.Current.Number})
	return err
}

// exchange gives the successor the original's name, and sets the rebuilt beginnings of its topics. Neither pipeline is running.
func (s *Service) exchange(ctx context.Context, p, old *catalog.Pipeline, final, staging *jobgraph.Graph, g *gate) (waitsFor string, err error) {
	c := &catalog.TakeOver{At: s.Now(), UID: p.UID, Checkpoint: p.Job.Last.ID}
	if old.Job.Last != nil {
		c.Behind = old.Job.Last.ID
	}
	for topic, from := range detours(final, staging) {
		t, ok := s.topic(topic)
		if !ok {
			return "topic " + topic + " was deleted", nil
		}
		if reader, err := s.beginner(ctx, t); err != nil || reader != "" {
			return fmt.Sprintf("pipeline %s is still reading the previous backfill of topic %s", reader, t.Name), err
		}
		end, err := jetstream.End(ctx, s.Options.Topics.Conn(), topics.Convert(t))
		if err != nil {
			return "", err
		}
		_, name, _ := strings.Cut(from, "/")
		c.Topics = append(c.Topics, catalog.Renewal{Topic: t.Name, From: name, After: end})
	}
	if g != nil {
		g.Phase, g.TakeOver = Ready, c
		return "", nil
	}
	if _, err := s.Options.Node.Propose(ctx, c); err != nil {
		return "", err
	}
	return "", failpoint.Hit(failpoint.NameTaken)
}

// beginner finds a pipeline that is still reading the previous backfill of a topic.
func (s *Service) beginner(ctx context.Context, t *catalog.Topic) (string, error) {
	if t.Begins == nil {
		return "", nil
	}
	key := catalog.Key(t.Namespace, t.Name)
	for p := range s.Catalog().Pipelines("") {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return "", err
		}
		if !slices.Contains(u.Reads, key) {
			continue
		}
		at, err := s.SourcePositions(ctx, p)
		if err != nil {
			return "", err
		}
		for _, r := range at {
			if r.Topic == key && jetstream.InBeginning(topics.Convert(t), r.Positions) {
				return catalog.Key(p.Namespace, p.Name), nil
			}
		}
	}
	return "", nil
}

const (
	beginningsEvery = time.Minute
	beginningAge    = 10 * time.Minute // by then the creator of such a topic has recorded its use
)

// sweepBeginnings deletes the topics that hold an obsolete or abandoned beginning of another topic.
func (s *Service) sweepBeginnings(ctx context.Context) error {
	state := s.Catalog()
	used := map[string]bool{}
	var old []*catalog.Topic
	for t := range state.Topics("") {
		if t.Begins != nil {
			used[catalog.Key(t.Namespace, t.Begins.Topic)] = true
		}
		if t.System == topics.SystemBeginning && s.since(t.Created) > beginningAge {
			old = append(old, t)
		}
	}
	if len(old) == 0 {
		return nil
	}
	for p := range state.Pipelines("") {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return err
		}
		for _, topic := range u.Writes {
			used[topic] = true
		}
	}
	var errs []error
	for _, t := range old {
		if !used[catalog.Key(t.Namespace, t.Name)] {
			_, err := s.Options.Topics.Delete(ctx, &weirv1.DeleteTopicRequest{Namespace: t.Namespace, Name: t.Name})
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
