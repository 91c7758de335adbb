package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxHeldDeletes limits the deleted keys and the deleted positions that a scan holds in memory.
const maxHeldDeletes = 10_000_000

// The columns of a position delete file.
var positionColumns = []column{
	{ID: pathFieldID, Name: "file_path", Required: true, Type: typ{Name: "string"}},
	{ID: pathFieldID - 1, Name: "pos", Required: true, Type: typ{Name: "long"}},
}

const pathFieldID = 2147483546

// scan is the files of a snapshot. It finds the rows that delete files remove from each data file.
type scan struct {
	*tableStore
	table *metadata
	data  []liveFile // oldest first

	own      map[string][]liveFile // position deletes and deletion vectors for a single data file, by its path
	shared   map[string][]liveFile // other position deletes, by partition
	equality map[string][]liveFile // by partition; the empty string stands for all partitions

	positions     map[string]map[string][]int64 // by shared delete file and data file
	keys          map[string][]deletedKeys      // as equality
	heldPositions int64
	heldKeys      int
}

// deletedKeys is the contents of the equality delete files that compare the same columns.
type deletedKeys struct {
	columns []column
	newest  map[string]int64 // by key, the highest sequence number
}

// partitionOf identifies the partition of a file. The result is only compared, and is never empty.
func partitionOf(f apache.DataFile) string {
	values := f.Partition()
	for id, v := range values {
		if narrow, ok := v.(float32); ok { // the column can be promoted to double
			values[id] = float64(narrow)
		}
	}
	return fmt.Sprintf("%d %#v", f.SpecID(), values)
}

// referencedFile returns the only data file to which a position delete file applies, or an empty string.
func referencedFile(f apache.DataFile) string {
	if path := f.ReferencedDataFile(); path != nil {
		return *path
	}
	if lower := f.LowerBoundValues()[pathFieldID]; bytes.Equal(lower, f.UpperBoundValues()[pathFieldID]) {
		return string(lower)
	}
	return ""
}

func (t *tableStore) scan(ctx context.Context, m *metadata, of *table.Snapshot) (*scan, error) {
	files, err := t.liveFiles(ctx, of)
	if err != nil {
		return nil, err
	}
	s := &scan{
		tableStore: t, table: m, own: map[string][]liveFile{}, shared: map[string][]liveFile{}, equality: map[string][]liveFile{},
		positions: map[string]map[string][]int64{}, keys: map[string][]deletedKeys{},
	}
	for _, f := range files {
		switch f.ContentType() {
		case apache.EntryContentData:
			s.data = append(s.data, f)
		case apache.EntryContentPosDeletes:
			into, key := s.own, referencedFile(f)
			if key == "" {
				into, key = s.shared, partitionOf(f)
			}
			into[key] = append(into[key], f)
		default:
			scope := partitionOf(f)
			if spec, err := m.spec(int(f.SpecID())); err != nil {
				return nil, err
			} else if !slices.ContainsFunc(spec, func(f apache.PartitionField) bool { return f.Transform.String() != void }) {
				scope = ""
			}
			s.equality[scope] = append(s.equality[scope], f)
		}
	}
	slices.SortStableFunc(s.data, func(a, b liveFile) int { return cmp.Compare(a.sequence, b.sequence) })
	return s, nil
}

// deletedRows returns the sorted positions of all rows of a data file that are deleted.
func (s *scan) deletedRows(ctx context.Context, f liveFile) ([]int64, error) {
	rows, err := s.deletedByPosition(ctx, f)
	if err != nil {
		return nil, err
	}
	for _, scope := range []string{"", partitionOf(f)} {
		if !slices.ContainsFunc(s.equality[scope], func(d liveFile) bool { return d.sequence > f.sequence }) {
			continue
		}
		sets, err := s.deletedKeys(ctx, scope)
		if err != nil {
			return nil, err
		}
		for _, set := range sets {
			if err := s.eachKey(ctx, f, set.columns, func(key []byte, row int64) {
				if set.newest[string(key)] > f.sequence { // rows of the same commit are not affected
					rows = append(rows, row)
				}
			}); err != nil {
				return nil, err
			}
		}
	}
	return sortedSet(rows), nil
}

func sortedSet(rows []int64) []int64 {
	slices.Sort(rows)
	return slices.Compact(rows)
}

// deletedByPosition returns the sorted positions that position delete files and deletion vectors list for a data file.
func (s *scan) deletedByPosition(ctx context.Context, f liveFile) (rows []int64, err error) {
	own := s.own[f.FilePath()]
	for i, d := range slices.Concat(own, s.shared[partitionOf(f)]) {
		if d.sequence < f.sequence {
			continue
		}
		byFile, ok := s.positions[d.FilePath()]
		if !ok {
			if byFile, err = s.readPositions(ctx, d); err != nil {
				return nil, err
			}
		}
		if !ok && i >= len(own) {
			if s.heldPositions += d.Count(); s.heldPositions > maxHeldDeletes {
				clear(s.positions)
				s.heldPositions = d.Count()
			}
			s.positions[d.FilePath()] = byFile
		}
		rows = append(rows, byFile[f.FilePath()]...)
	}
	return sortedSet(rows), nil
}

func (s *scan) readPositions(ctx context.Context, d liveFile) (map[string][]int64, error) {
	if d.FileFormat() == apache.PuffinFile {
		rows, err := s.readVector(ctx, d)
		return map[string][]int64{referencedFile(d): rows}, err
	}
	byFile := map[string][]int64{}
	var path string
	return byFile, s.eachBatch(ctx, d, positionColumns, nil, func(b *batch.Batch) error {
		for i := range b.Len() {
			if next := b.Columns[0].BytesAt(i); string(next) != path {
				path = string(next)
			}
			byFile[path] = append(byFile[path], b.Columns[1].IntAt(i))
		}
		return nil
	})
}

// deletedKeys reads the equality deletes of a partition.
func (s *scan) deletedKeys(ctx context.Context, scope string) (sets []deletedKeys, err error) {
	if sets, ok := s.keys[scope]; ok {
		return sets, nil
	}
	if s.heldKeys > maxHeldDeletes/2 {
		clear(s.keys)
		s.heldKeys = 0
	}
	for _, files := range groupBy(s.equality[scope], func(d liveFile) string { return fmt.Sprint(d.EqualityFieldIDs()) }) {
		set := deletedKeys{newest: map[string]int64{}}
		if set.columns, err = s.table.keyColumns(files[0].EqualityFieldIDs()); err != nil {
			return nil, err
		}
		for _, d := range files {
			if err := s.eachKey(ctx, d, set.columns, func(key []byte, _ int64) { set.newest[string(key)] = max(set.newest[string(key)], d.sequence) }); err != nil {
				return nil, err
			}
			if s.heldKeys+len(set.newest) > maxHeldDeletes {
				return nil, fmt.Errorf("%w: the table's equality deletes cover more than %d keys; compact the table with another engine", connector.ErrPermanent, maxHeldDeletes)
			}
		}
		sets, s.heldKeys = append(sets, set), s.heldKeys+len(set.newest)
	}
	s.keys[scope] = sets
	return sets, nil
}
