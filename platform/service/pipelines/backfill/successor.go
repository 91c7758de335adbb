package backfill

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Progress describes what a backfill is waiting for.
func (s *Service) Progress(p *catalog.Pipeline) string {
	if p.Job.State == catalog.JobFailed {
		return fmt.Sprintf("the backfill %s has failed; resume or delete that pipeline, which keeps its state and any replication slots until then", p.Name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	text := "backfill in progress; this pipeline replaces the original when it has caught up"
	if old, ok := s.Catalog().Pipeline(p.Succeeds.UID); ok && old.Name != p.Name { // otherwise the names are just being swapped
		text = fmt.Sprintf("backfill in progress; this pipeline replaces %s when it has caught up", old.Name)
	}
	if short := s.short[p.UID]; short != "" {
		text += ": " + short
	}
	return text
}

// A successor takes over a name in three steps: it is created next to the original pipeline; the names are swapped, if neither
// pipeline has advanced since their checkpoints were compared; and the original is deleted once it has stopped. Each step is
// one catalog entry, so a new leader continues where the previous one stopped.

// succeedEvery is how often the leader checks for successors.
const succeedEvery = time.Second

// stepEvery is that interval while there are any.
const stepEvery = 200 * time.Millisecond

// Run completes backfills that have caught up while this node is the leader, until ctx is
// canceled.
func (s *Service) Run(ctx context.Context) {
	tick := time.NewTicker(succeedEvery)
	defer tick.Stop()
	swept := time.Now()
	known := &comparisons{ends: map[string]uint64{}, made: map[string]comparison{}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !s.Options.Node.Leads() {
			continue
		}
		state, short := s.Catalog(), map[string]string{}
		for p := range state.HiddenPipelines() {
			why, err := s.succeed(ctx, state, p, known)
			if err != nil && !errors.Is(err, catalog.ErrStale) {
				why = err.Error()
			}
			short[p.UID] = why
		}
		if len(short) == 0 {
			clear(known.ends)
			clear(known.made)
			tick.Reset(succeedEvery)
		} else {
			tick.Reset(stepEvery)
		}
		s.mu.Lock()
		s.short = short
		s.mu.Unlock()
		if time.Since(swept) >= beginningsEvery {
			swept = time.Now()
			if err := s.sweepBeginnings(ctx); err != nil && ctx.Err() == nil {
				s.Options.Topics.Log().Warn("failed to delete some unused backfill topics; retrying in one minute", "error", err)
			}
		}
	}
}

// comparisons is what this node has learned about successors since it started checking them.
type comparisons struct {
	ends map[string]uint64     // the end of each topic at the first check, by UID and topic
	made map[string]comparison // the last comparison, by UID
}

// comparison is the result of comparing two checkpoints. It can change only if one of them does.
type comparison struct {
	mine, theirs uint64
	short        string
}

// succeed takes the next step if possible. short describes what it is waiting for.
func (s *Service) succeed(ctx context.Context, state *catalog.State, p *catalog.Pipeline, known *comparisons) (short string, err error) {
	if p.Succeeded {
		if pipelines.Runs(p) {
			return "", nil
		}
		return "", s.remove(ctx, state, p)
	}
	if id := p.Succeeds.ChangeSet; id != 0 { // see Advance
		return fmt.Sprintf("it switches together with change set %d", id), nil
	}
	old, ok := state.Pipeline(p.Succeeds.UID)
	if !ok {
		return "the original pipeline was deleted", nil
	}
	if !p.Succeeds.Graph.IsZero() {
		return s.handOver(ctx, p, old, nil)
	}
	if p.Shown() != catalog.JobRunning || p.Job.Last == nil {
		return "the backfill is not running or has no checkpoint yet", nil
	}
	c := &catalog.TakeOver{At: s.Now(), UID: p.UID, Checkpoint: p.Job.Last.ID}
	if old.Job.Last != nil {
		c.Behind = old.Job.Last.ID
	}
	if m := known.made[p.UID]; m.short != "" && m.mine == c.Checkpoint && m.theirs == c.Behind {
		return m.short, nil
	}
	if short, err = s.behind(ctx, p, old, known.ends); short != "" || err != nil {
		if err == nil {
			known.made[p.UID] = comparison{c.Checkpoint, c.Behind, short}
		}
		return short, err
	}
	if _, err := s.Options.Node.Propose(ctx, c); err != nil {
		return "", err
	}
	return "", failpoint.Hit(failpoint.NameTaken)
}

// behind describes where the successor's last checkpoint lags behind the original's. For topics that the original does not
// read, it compares with their ends at the first check.
func (s *Service) behind(ctx context.Context, p, old *catalog.Pipeline, ends map[string]uint64) (string, error) {
	mine, err := s.SourcePositions(ctx, p)
	if err != nil {
		return "", err
	}
	theirs, err := s.SourcePositions(ctx, old)
	if err != nil && !s.Lost(old, err) { // without the original's positions, the backfill reads the whole backlog
		return "", err
	}
	shared := map[string]bool{}
	for _, there := range theirs {
		shared[there.Topic] = true
		t, _ := s.topic(there.Topic)
		for _, here := range mine {
			if here.Topic != there.Topic {
				continue
			}
			for partition, position := range there.Positions {
				covers, err := covers(t, here.Positions[partition], position)
				if err != nil {
					return "", fmt.Errorf("partition %s of topic %s: %w", partition, there.Topic, err)
				}
				if !covers && !s.hasReadAll(ctx, t, here) {
					return fmt.Sprintf("partition %s of topic %s has not caught up", partition, there.Topic), nil
				}
			}
		}
	}
	for _, here := range mine {
		if shared[here.Topic] {
			continue
		}
		if past, err := s.past(ctx, p, here, ends); err != nil || !past {
			return "the backlog of topic " + here.Topic + " has not been read yet", err
		}
	}
	return "", nil
}

// hasReadAll reports whether a topic has no further records. An idle partition's position can advance past its last record, which
// causes no checkpoint, so two readers that have read everything can differ indefinitely.
func (s *Service) hasReadAll(ctx context.Context, t *catalog.Topic, here pipelines.Reading) bool {
	return t != nil && !slices.ContainsFunc(topics.Convert(t).Shards(), func(shard jetstream.Topic) bool {
		past, err := jetstream.Past(ctx, s.Options.Topics.Conn(), shard, here.Positions, math.MaxUint64)
		return err != nil || !past // the next round tries again
	})
}

// covers reports whether one reader of a partition has read everything that another has. The rebuilt beginning of a topic
// precedes its own records.
func covers(t *catalog.Topic, here, there connector.Position) (bool, error) {
	if t != nil && t.Begins != nil && here != nil {
		of := topics.Convert(t)
		begins := func(p connector.Position) bool {
			return jetstream.InBeginning(of, map[string]connector.Position{"": p})
		}
		if first, second := begins(here), begins(there); first != second {
			return second, nil
		}
	}
	return jetstream.Covers(here, there)
}

func (s *Service) past(ctx context.Context, p *catalog.Pipeline, here pipelines.Reading, ends map[string]uint64) (bool, error) {
	namespace, name, _ := strings.Cut(here.Topic, "/")
	found, ok := s.Catalog().Topic(namespace, name)
	if !ok {
		return false, fmt.Errorf("topic %s was deleted: %w", here.Topic, catalog.ErrNotFound)
	}
	conn, all := s.Options.Topics.Conn(), true
	for _, shard := range topics.Convert(found).Shards() {
		key := p.UID + " " + shard.Stream
		if _, looked := ends[key]; !looked {
			end, err := jetstream.End(ctx, conn, shard)
			if err != nil {
				return false, err
			}
			ends[key] = end
		}
		past, err := jetstream.Past(ctx, conn, shard, here.Positions, ends[key])
		if err != nil {
			return false, err
		}
		all = all && past
	}
	return all, nil
}

// SourcePositions returns the positions of a pipeline's topic sources at its last checkpoint. A source that has not
// read anything has no position.
func (s *Service) SourcePositions(ctx context.Context, p *catalog.Pipeline) ([]pipelines.Reading, error) {
	g, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return nil, err
	}
	var known []pipelines.Reading
	if last := p.Job.Last; last != nil {
		m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, s.Options.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
		if err != nil {
			return nil, fmt.Errorf("cannot read checkpoint %d of pipeline %s: %w", last.ID, p.Name, err)
		}
		if known, err = s.Readings(ctx, g, m); err != nil {
			return nil, err
		}
	}
	fresh := map[string]int{} // sources without a position, by topic
	for _, topic := range pipelines.GraphUses(g).Reads {
		fresh[topic]++
	}
	for _, r := range known {
		fresh[r.Topic]--
	}
	for topic, n := range fresh {
		for range n {
			known = append(known, pipelines.Reading{Topic: topic, Positions: map[string]connector.Position{}})
		}
	}
	return known, nil
}
