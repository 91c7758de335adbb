package views

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Index is a complete index of a view at a checkpoint. It is opened by its first scan, and is safe for concurrent use.
type Index struct {
	view.Index
	service  *Service
	view     *pipelines.View
	manifest *snapshot.Manifest
	entries  atomic.Pointer[snapshot.Table]
	// newest is the latest table of this index that has been opened. Other checkpoints reuse its segments.
	newest *atomic.Pointer[snapshot.Table]
}

// IndexesAt returns the indexes of a view that are complete at a checkpoint of its pipeline.
func (s *Service) IndexesAt(ctx context.Context, v *pipelines.View, m *snapshot.Manifest) []*Index {
	if len(v.Indexes) == 0 {
		return nil
	}
	latest, _ := s.latest(ctx, name{v.Pipeline.Namespace, v.Name}) // without it, nothing is shared
	return s.readyIndexes(v, m, latest)
}

// readyIndexes shares segments with another version, which can be nil.
func (s *Service) readyIndexes(v *pipelines.View, m *snapshot.Manifest, other *Version) (out []*Index) {
	for _, x := range v.Indexes {
		if !x.ReadyIn(m, v.Operator) {
			continue
		}
		index := &Index{Index: x, service: s, view: v, manifest: m, newest: new(atomic.Pointer[snapshot.Table])}
		if out = append(out, index); other == nil || other.Checkpoint.Pipeline != m.Meta.Pipeline {
			continue
		}
		for _, same := range other.ReadyIndexes {
			if same.Operator == x.Operator {
				index.newest = same.newest
			}
		}
	}
	return out
}

func (x *Index) open(ctx context.Context) (*snapshot.Table, error) {
	if t := x.entries.Load(); t != nil {
		return t, nil
	}
	previous := x.newest.Load()
	t, err := snapshot.OpenTable(ctx, x.manifest, snapshot.TableOptions{
		Store: x.service.files, Cache: x.service.cache, Operator: x.Operator, State: view.IndexState, Previous: previous,
	})
	if err != nil {
		return nil, err
	}
	if !x.entries.CompareAndSwap(nil, t) {
		return x.entries.Load(), nil
	}
	if (previous == nil || previous.Checkpoint() < t.Checkpoint()) && x.newest.CompareAndSwap(previous, t) && previous != nil {
		previous.Evict(t)
	}
	return t, nil
}

// indexFor returns the index that starts with the most columns of a key prefix, and a scan that includes all rows with
// that prefix. It returns nil if no index starts with any of them.
func (v *Version) indexFor(prefix []byte) (best *Index, scan IndexScan) {
	if len(v.ReadyIndexes) == 0 {
		return nil, scan
	}
	values, most := v.prefixValues(prefix), 0
	for _, x := range v.ReadyIndexes {
		var p IndexPrefix
		for i, c := range x.Columns {
			at := v.KeySchema.Index(c.Name)
			if at < 0 || at >= len(values) {
				break
			}
			if p = p.With(c.Append(nil, &values[at])); p.Fits() && i >= most {
				best, scan, most = x, IndexScan{Prefix: p, Ranges: []IndexRange{p.Range()}}, i+1
			}
		}
	}
	return best, scan
}

// prefixValues decodes a key prefix. It appends a NULL, because the last column of a key has another encoding.
func (d *definition) prefixValues(prefix []byte) []frame.Column {
	padded := key.AppendNull(slices.Clone(prefix))
	for n := 1; n < d.KeySchema.Len(); n++ {
		fields := slices.Clone(d.KeySchema.Fields[:n+1])
		fields[n].Type.Nullable = true
		if s, err := schema.New(fields...); err == nil {
			if b := frame.NewBuilder(s); key.Decode(padded, b) == nil {
				return b.Columns()[:n]
			}
		}
	}
	return nil
}
