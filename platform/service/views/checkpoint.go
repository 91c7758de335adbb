package views

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// checkpoint is the committed state of a pipeline, as one revision defines it. It is immutable.
type checkpoint struct {
	pipeline *catalog.Pipeline
	manifest *snapshot.Manifest // empty before the first checkpoint
	views    map[string]*definition
	stamps   map[string]string // by view
	inputs   []input
}

// input is the position of an aligned source in a checkpoint.
type input struct {
	view string
	cursor
}

// cursor identifies the rows that a pipeline has read from a view. Its JSON form is stored in checkpoints.
type cursor struct {
	Pipeline   string              `json:"pipeline"`
	Definition string              `json:"definition"`
	Checkpoint *catalog.Checkpoint `json:"checkpoint,omitempty"`
	// Stamp is equal for checkpoints in which the view has the same definition and the same segments.
	Stamp string `json:"stamp"`
	// Clock is the time by which rows have expired, in microseconds. It is 0 for a view without a TTL.
	Clock int64 `json:"clock,omitempty"`
}

// decodeCursor returns the zero cursor, which causes a snapshot, for any other format.
func decodeCursor(text string) (c cursor) {
	if json.Unmarshal([]byte(text), &c) != nil {
		return cursor{}
	}
	return c
}

func (c cursor) sameRows(other cursor) bool { return c.Stamp == other.Stamp && c.Clock == other.Clock }

// Reflects implements epoch.Checkpoint.
func (c *checkpoint) Reflects(upstream *checkpoint) bool {
	return !slices.ContainsFunc(c.inputs, func(in input) bool {
		stamp, ok := upstream.stamps[in.view]
		return ok && stamp != in.Stamp
	})
}

func sameRevision(a, b *catalog.Pipeline) bool {
	return a.UID == b.UID && a.Current.Number == b.Current.Number && a.Current.Graph == b.Current.Graph && a.Hidden() == b.Hidden()
}

// withCheckpoint returns a copy of a pipeline whose last checkpoint is cp.
func withCheckpoint(p *catalog.Pipeline, cp *catalog.Checkpoint) *catalog.Pipeline {
	earlier := *p
	earlier.Job.Last, earlier.Job.Base = cp, nil
	return &earlier
}

// readCheckpoint reads the last checkpoint of p. It reuses the definitions of another checkpoint, which can be nil.
func (s *Service) readCheckpoint(ctx context.Context, p *catalog.Pipeline, other *checkpoint) (*checkpoint, error) {
	uses, err := s.options.Uses(ctx, p)
	if err != nil {
		return nil, err
	}
	m, err := pipelines.ReadViewManifest(ctx, s.options.Blobs, p, s.options.ManifestName)
	if err != nil {
		return nil, fmt.Errorf("cannot read the checkpoint of pipeline %s: %w", p.Name, err)
	}
	c := &checkpoint{pipeline: p, manifest: cmp.Or(m, &snapshot.Manifest{}), views: map[string]*definition{}, stamps: map[string]string{}}
	for _, v := range uses.Views() {
		if v.Pipeline = p; other != nil && sameRevision(other.pipeline, p) {
			c.views[v.Name] = other.views[v.Name]
		} else if c.views[v.Name], err = newDefinition(v); err != nil {
			return nil, fmt.Errorf("cannot read view %s: %w", v.Name, err)
		}
		c.stamps[v.Name] = stamp(c.views[v.Name], c.manifest)
	}
	for _, in := range uses.ViewReads {
		if !follows(p, &in) {
			continue
		}
		positions, _, err := s.positionsIn(ctx, c.manifest, in.Operator)
		if err != nil {
			return nil, err
		}
		c.inputs = append(c.inputs, input{in.View, decodeCursor(viewsource.Cursor(positions))})
	}
	return c, nil
}

// positionsIn returns the positions of a source's unfinished splits, and whether all of its splits have ended.
func (s *Service) positionsIn(ctx context.Context, m *snapshot.Manifest, operator string) (at map[string]connector.Position, ended bool, err error) {
	items, err := sourcebound.OpenItems(ctx, s.options.Blobs, m.Items(operator, snapshot.KindSplit))
	if err == nil {
		at, err = source.SplitPositions(items)
	}
	return at, err == nil && len(items) > 0 && len(at) == 0, err
}

func stamp(d *definition, m *snapshot.Manifest) string {
	text := []byte(d.id)
	if o := m.Operator(d.Operator); o != nil {
		for i := range o.Segments {
			s := &o.Segments[i]
			text = fmt.Appendf(text, " %s %d %d %d %d", s.Object, s.Offset, s.Checkpoint, s.Groups.First, s.Groups.Last)
		}
	}
	return fingerprint(string(text))
}

// checkpointAt returns a checkpoint in which a view has the rows of a cursor, or nil if none is readable. latest is a
// checkpoint of the view's pipeline.
func (s *Service) checkpointAt(ctx context.Context, in input, latest *checkpoint) *checkpoint {
	if latest.stamps[in.view] == in.Stamp {
		return latest
	}
	if d := latest.views[in.view]; d == nil || d.id != in.Definition {
		return nil
	}
	for _, cp := range []*catalog.Checkpoint{in.Checkpoint, s.tracker.equivalent(in)} {
		if c, err := s.readCheckpoint(ctx, withCheckpoint(latest.pipeline, cp), latest); err == nil && c.stamps[in.view] == in.Stamp {
			return c
		}
	}
	return nil
}
