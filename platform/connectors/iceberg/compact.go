package iceberg

import (
	"context"
	"errors"
	"math"
	"math/bits"
	"slices"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
)

// Files are merged with others of a similar size, so a row is rewritten only a few times on its way to a large file.
const (
	// maxCompactionBytes limits the input of one compaction, which delays the next checkpoint and is encoded in memory.
	maxCompactionBytes = 128 << 20
	maxCompactionFiles = 256
	// maxTargetBytes is the size at which a merged file is large enough, unless the table sets a smaller one.
	maxTargetBytes = maxCompactionBytes / 2
	// compactionFanIn files of one size class are merged. Each class has files that are this many times larger.
	compactionFanIn = 8
	smallestClass   = 256 << 10
	// A file is rewritten once this share of its rows is deleted, which is Iceberg's default delete-ratio-threshold.
	deletedShare = 0.3
)

// compactionGroups returns groups of data files that each become one file.
func (s *scan) compactionGroups() (groups [][]liveFile) {
	target := min(positiveProperty(s.table.Properties(), table.WriteTargetFileSizeBytesKey, maxTargetBytes), maxTargetBytes)
	sparse := func(f liveFile) bool {
		var deleted int64
		for _, d := range s.own[f.FilePath()] {
			deleted += d.Count()
		}
		return deleted > 0 && float64(deleted) >= deletedShare*float64(f.Count())
	}
	candidates := slices.DeleteFunc(slices.Clone(s.data), func(f liveFile) bool {
		return f.FileFormat() != apache.ParquetFile || f.FileSizeBytes() > maxCompactionBytes || f.FileSizeBytes() > target/2 && !sparse(f)
	})
	type class struct {
		partition string
		size      int
	}
	bytes, files := int64(maxCompactionBytes), maxCompactionFiles
	for _, similar := range groupBy(candidates, func(f liveFile) class {
		doublings := bits.Len64(uint64(f.FileSizeBytes() / smallestClass))
		return class{partitionOf(f), int(math.Ceil(float64(doublings) / math.Log2(compactionFanIn)))}
	}) {
		if len(similar) < compactionFanIn {
			// The smallest files are merged soon, so their deletes wait for the merge.
			similar = slices.DeleteFunc(similar, func(f liveFile) bool { return f.FileSizeBytes() < smallestClass || !sparse(f) })
		}
		n, size := 0, int64(0)
		for ; n < min(len(similar), files) && size < target && size+similar[n].FileSizeBytes() <= bytes; n++ {
			size += similar[n].FileSizeBytes()
		}
		if n > 1 || n == 1 && sparse(similar[0]) {
			groups, bytes, files = append(groups, similar[:n]), bytes-size, files-n
		}
	}
	return groups
}

// compact rewrites small data files and those with many deleted rows. If another writer changes any of them or their
// deletes in the meantime, the result is discarded.
func (t *tableStore) compact(ctx context.Context, m *metadata) error {
	before, err := t.scan(ctx, m, m.CurrentSnapshot())
	if err != nil {
		return err
	}
	groups := before.compactionGroups()
	if len(groups) == 0 {
		return nil
	}
	output := t.draft(m)
	for _, group := range groups {
		if err := before.merge(ctx, group, output); err != nil {
			output.discard(ctx)
			return err
		}
	}
	if err := failpoint.Hit(failpoint.SinkChunkPublished); err != nil {
		return err
	}
	inputs := slices.Concat(groups...)
	for now, tries := before, 1; ; tries++ {
		removed, unchanged := now.stillHas(before, inputs)
		if !unchanged || now.table.uuid != m.uuid || now.table.CurrentSchema().ID != m.CurrentSchema().ID || tries > mostTries {
			output.discard(ctx)
			return nil
		}
		d := t.draft(now.table)
		d.added, d.removed = output.added, removed
		err := d.commit(ctx, table.OpReplace, nil)
		if !errors.Is(err, errConflict) {
			return err
		}
		latest, err := t.catalog.history(ctx)
		if err != nil || latest.SnapshotByID(d.id) != nil { // a request that was sent twice conflicts with itself
			return err
		}
		complete := latest.SnapshotByID(*now.table.currentID()) != nil
		if now, err = t.scan(ctx, latest, latest.CurrentSnapshot()); err != nil {
			return err
		}
		// Nessie shows only the current snapshot. Unless the inputs are still there, the commit may have succeeded.
		if _, unchanged := now.stillHas(before, inputs); !complete && !unchanged {
			return nil
		}
		d.discard(ctx)
	}
}

// merge adds one file with the live rows of a group to a snapshot.
func (s *scan) merge(ctx context.Context, group []liveFile, into *draft) error {
	all, err := projectionOf(s.table.columns)
	if err != nil {
		return err
	}
	p, err := planOf(all.rows, s.table)
	if err != nil {
		return err
	}
	f, content, err := p.encode(func(write func(*batch.Batch) error) error {
		for _, input := range group {
			deleted, err := s.deletedRows(ctx, input)
			if err == nil {
				err = s.eachBatch(ctx, input, s.table.columns, deleted, func(b *batch.Batch) error {
					if b.Sel != nil {
						b = b.Clone()
						defer b.Release()
					}
					return write(b)
				})
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || f.Rows == 0 {
		return err
	}
	return into.addLike(ctx, group[0], apache.EntryContentData, f, content)
}

// stillHas reports whether the data files of an earlier scan are still live and have the same deletes. It returns them
// together with their own delete files.
func (s *scan) stillHas(earlier *scan, inputs []liveFile) (files []liveFile, ok bool) {
	live := make(map[string]liveFile, len(s.data))
	for _, f := range s.data {
		live[f.FilePath()] = f
	}
	for _, input := range inputs {
		f, ok := live[input.FilePath()]
		if !ok || !slices.Equal(s.deleteFiles(f), earlier.deleteFiles(input)) {
			return nil, false
		}
		files = append(append(files, f), s.own[f.FilePath()]...)
	}
	return files, true
}

// deleteFiles returns the sorted paths of the delete files that may apply to a data file.
func (s *scan) deleteFiles(f liveFile) (paths []string) {
	partition := partitionOf(f)
	for _, d := range slices.Concat(s.own[f.FilePath()], s.shared[partition], s.equality[partition], s.equality[""]) {
		paths = append(paths, d.FilePath())
	}
	slices.Sort(paths)
	return paths
}
