package backfill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A successor whose records others read comes to the very place at which the other pipeline
// stands. It runs up to where that one was, and up to where it is by then, until there is
// little left; then the other one stops, the successor reads the rest and stops too, and the
// names are exchanged while nothing moves. Each step is an entry of the catalog.

const (
	lastRound = 20 * time.Second // what takes no longer is worth standing still for
	haltLimit = 2 * time.Minute  // after which the other pipeline goes on
)

// handOver takes one step; short says what it waits for.
func (s *Service) handOver(ctx context.Context, p, old *catalog.Pipeline, ends map[string]uint64) (short string, err error) {
	halted := old.Desired == catalog.DesiredStopped
	switch {
	case halted && (!pipelines.AtRest(old) || old.Job.Unpublished()):
		return fmt.Sprintf("waiting for pipeline %s to pause for the cutover", old.Name), nil
	case !halted && p.Desired == catalog.DesiredStopped:
		return "the backfill is stopped", nil
	}
	built, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return "", err
	}
	short, err = s.arrived(ctx, p, built, ends)
	if err != nil {
		return "", err
	}
	if short != "" {
		if p.Succeeds.Halted != 0 && (pipelines.AtRest(p) || s.since(p.Succeeds.Halted) > haltLimit) {
			return short, s.halt(ctx, p, true)
		}
		return short, nil
	}
	theirs, err := s.SourcePositions(ctx, old)
	if err != nil {
		return "", err
	}
	holds, err := HoldsAt(theirs)
	if err != nil {
		return "", err
	}
	waitsAt := holdsIn(built)
	maps.DeleteFunc(holds, func(topic, _ string) bool { return waitsAt[topic] == "" })
	same := maps.Equal(holds, waitsAt)
	patience := lastRound + 2*time.Duration(p.Current.IntervalMs)*time.Millisecond
	switch {
	case !halted && (same || s.since(p.Current.Applied) < patience):
		return "", s.halt(ctx, p, false)
	case !same:
		return "", s.further(ctx, p, built, holds)
	case !pipelines.AtRest(p) || p.Job.Unpublished():
		if p.Desired == catalog.DesiredRunning {
			_, err = s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: p.UID, Desired: catalog.DesiredStopped})
		}
		return "the backfill is pausing for the cutover", err
	case p.Job.Last == nil:
		return "the backfill has no checkpoint", nil
	}
	return s.exchange(ctx, p, old, built)
}

func (s *Service) since(micros int64) time.Duration {
	return time.Duration(s.Now()-micros) * time.Microsecond
}

// arrived tells whether a successor has read all up to where it waits, and of topics that
// the other pipeline does not read what was there when this began.
func (s *Service) arrived(ctx context.Context, p *catalog.Pipeline, built *jobgraph.Graph, ends map[string]uint64) (short string, err error) {
	mine, err := s.SourcePositions(ctx, p)
	if err != nil {
		return "", err
	}
	holds := holdsIn(built)
	for _, here := range mine {
		there := false
		if hold := holds[here.Topic]; hold == "" {
			there, err = s.past(ctx, p, here, ends)
		} else if t, ok := s.topic(here.Topic); ok {
			there, err = jetstream.Reached(ctx, s.Options.Topics.Conn(), topics.Convert(t), hold, here.Positions)
		}
		if err != nil || !there {
			return "topic " + here.Topic + " has not caught up", err
		}
	}
	return "", nil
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

// further lets a successor read on, up to where the other pipeline stands now.
func (s *Service) further(ctx context.Context, p *catalog.Pipeline, built *jobgraph.Graph, holds map[string]string) error {
	encoded, err := s.ReadObject(ctx, objects.Graph(p.Succeeds.Graph), p.Succeeds.Graph)
	if err != nil {
		return err
	}
	plain, err := jobgraph.Decode(encoded)
	if err != nil {
		return err
	}
	next, err := Stage(encoded, detours(plain, built), holds)
	if err != nil {
		return err
	}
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

// exchange gives the successor its name, and the topics what they begin with. Nothing moves.
func (s *Service) exchange(ctx context.Context, p, old *catalog.Pipeline, built *jobgraph.Graph) (short string, err error) {
	plain, err := s.StoredGraph(ctx, p.Succeeds.Graph)
	if err != nil {
		return "", err
	}
	c := &catalog.TakeOver{At: s.Now(), UID: p.UID, Checkpoint: p.Job.Last.ID}
	if old.Job.Last != nil {
		c.Behind = old.Job.Last.ID
	}
	for topic, from := range detours(plain, built) {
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
	if _, err := s.Options.Node.Propose(ctx, c); err != nil {
		return "", err
	}
	return "", failpoint.Hit(failpoint.NameTaken)
}

// beginner finds a pipeline that still reads what a topic began with up to now.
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
	beginningAge    = 10 * time.Minute // by then whoever made one has said what for
)

// sweepBeginnings deletes topics that others once began with, or were to.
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
