package deadletters

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Copies tracks whether a checkpoint contains the records that replays have appended to a pipeline's topics. The zero
// value is ready for use. It is not safe for concurrent use.
type Copies struct {
	replayed idRuns
	ends     map[string]*jetstream.Ends // by topic, at some time after those replays
	pending  bool
}

// Pending reports whether the last check has found records that the pipeline has yet to commit.
func (c *Copies) Pending() bool { return c.pending }

// trackCopies makes c describe the replays of a journal entry.
func (s *Service) trackCopies(ctx context.Context, p *catalog.Pipeline, n *note, c *Copies) error {
	switch {
	case len(n.Parts) > 0: // the copies may be unpublished until the next entry
		*c = Copies{pending: true}
	case !slices.Equal(c.replayed, n.Done):
		*c = Copies{replayed: n.Done, ends: map[string]*jetstream.Ends{}, pending: true}
	}
	return s.CheckCopies(ctx, p, c)
}

// CheckCopies compares the pending records with the positions of the pipeline's last checkpoint.
func (s *Service) CheckCopies(ctx context.Context, p *catalog.Pipeline, c *Copies) error {
	if !c.pending || c.ends == nil || p.Job.State == catalog.JobFinished {
		return nil
	}
	m, err := pipelines.ReadViewManifest(ctx, s.Options.Blobs, p, s.Options.ManifestName)
	if err != nil || m == nil {
		return err
	}
	g, err := s.Graph(ctx, p)
	if err != nil {
		return err
	}
	readings, err := s.Readings(ctx, g, m)
	if err != nil {
		return err
	}
	pending := false
	for _, r := range readings {
		t, exists := s.Catalog().Topic(p.Namespace, strings.TrimPrefix(r.Topic, catalog.Key(p.Namespace, "")))
		if !exists {
			continue
		}
		ends := c.ends[r.Topic]
		if ends == nil || ends.Incarnation != t.Incarnation {
			if ends, err = jetstream.ReadEnds(ctx, s.Options.Topics.Conn(), topics.Convert(t), nil); err != nil {
				return err
			}
			c.ends[r.Topic] = ends
		}
		for split, at := range r.Positions {
			pending = pending || at != nil && string(at) != "null" && !ends.Reached(split, at) // a split without a position has rejected nothing
		}
	}
	c.pending = pending
	return nil
}
