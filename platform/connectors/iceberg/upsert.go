package iceberg

import (
	"context"
	"slices"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/batch"
)

// An upsert deletes the old row by its position, which is looked up at commit time in the snapshot that the commit
// replaces. The row is therefore found in any partition, whoever wrote or compacted it. See ADR 96.

// replacement collects the rows that the transactions of one commit replace or delete.
type replacement struct {
	scan *scan              // of the base snapshot; data also has the files that the commit has added so far
	rows map[string][]int64 // by data file
}

// maxSortedKeys is the number of keys up to which sorting them pays off. More keys hit nearly every file in their range.
const maxSortedKeys = 100_000

// keyFilter finds the rows with the keys of a transaction.
type keyFilter struct {
	columns []column
	keys    [][]byte
	set     map[string]struct{} // of keys; built when the first file is read
	ranges  []valueRange        // sorted; they cover the values of the first column, or are nil if no file can be excluded
	found   map[string][]int64  // by data file, so that a retry after a conflict reads only new files
}

type valueRange struct{ lowest, highest []byte }

func newKeyFilter(p *prepared, m *metadata) (*keyFilter, error) {
	s, err := m.schema(p.Schema)
	if err != nil {
		return nil, err
	}
	written, ids := columnsOf(s.Fields()), make([]int, len(p.Key))
	for i, name := range p.Key {
		c := columnNamed(written, name)
		if c == nil {
			return nil, missingColumn(written, "", name)
		}
		ids[i] = c.ID
	}
	f := &keyFilter{keys: singleValues(p.Keys), found: map[string][]int64{}}
	if f.columns, err = m.keyColumns(ids); err != nil {
		return nil, err
	}
	first, values := f.columns[0].Type, make([][]byte, len(f.keys))
	for i, key := range f.keys {
		if values[i], _ = cutValue(key); values[i] == nil || first.floating() || first.Name == uuidType {
			return f, nil
		}
	}
	if len(values) > maxSortedKeys {
		f.ranges = []valueRange{{slices.MinFunc(values, first.compare), slices.MaxFunc(values, first.compare)}}
		return f, nil
	}
	slices.SortFunc(values, first.compare)
	for _, v := range values {
		f.ranges = append(f.ranges, valueRange{v, v})
	}
	return f, nil
}

// excludes reports whether the bounds of a file show that it has none of the keys.
func (f *keyFilter) excludes(file apache.DataFile) bool {
	first := f.columns[0]
	lower, upper := file.LowerBoundValues()[first.ID], file.UpperBoundValues()[first.ID]
	if f.ranges == nil || lower == nil || upper == nil {
		return false
	}
	i, _ := slices.BinarySearchFunc(f.ranges, lower, func(r valueRange, v []byte) int { return first.Type.compare(r.highest, v) })
	return i == len(f.ranges) || first.Type.compare(f.ranges[i].lowest, upper) > 0
}

func (f *keyFilter) has(key []byte) bool {
	if f.set == nil {
		f.set = make(map[string]struct{}, len(f.keys))
		for _, key := range f.keys {
			f.set[string(key)] = struct{}{}
		}
	}
	_, ok := f.set[string(key)]
	return ok
}

// find records the rows that have one of the keys of p.
func (r *replacement) find(ctx context.Context, p *prepared) (err error) {
	if p.filter == nil {
		if p.filter, err = newKeyFilter(p, r.scan.table); err != nil {
			return err
		}
	}
	f := p.filter
	for _, file := range r.scan.data {
		rows, known := f.found[file.FilePath()]
		if !known && !f.excludes(file) {
			if err := r.scan.eachKey(ctx, file, f.columns, func(key []byte, row int64) {
				if f.has(key) {
					rows = append(rows, row)
				}
			}); err != nil {
				return err
			}
			f.found[file.FilePath()] = rows
		}
		r.rows[file.FilePath()] = append(r.rows[file.FilePath()], rows...)
	}
	return nil
}

// apply adds the deletes to a snapshot. Each data file keeps a single delete file, and is removed when no row is left.
func (r *replacement) apply(ctx context.Context, d *draft) error {
	for _, file := range r.scan.data {
		path := file.FilePath()
		if len(r.rows[path]) == 0 {
			continue
		}
		before, err := r.scan.deletedByPosition(ctx, file)
		if err != nil {
			return err
		}
		rows := sortedSet(slices.Concat(before, r.rows[path]))
		if len(rows) == len(before) {
			continue
		}
		d.removed = append(d.removed, r.scan.own[path]...)
		if int64(len(rows)) == file.Count() && file.manifest != "" {
			d.removed = append(d.removed, file)
			continue
		}
		f, content, err := encodePositions(path, rows)
		if err == nil {
			err = d.addLike(ctx, file, apache.EntryContentPosDeletes, f, content)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// encodePositions returns a position delete file for one data file.
func encodePositions(path string, rows []int64) (f made, content []byte, err error) {
	columns, err := projectionOf(positionColumns)
	if err != nil {
		return f, nil, err
	}
	p := &plan{columns: columns.rows, ids: columns.ids}
	f, content, err = p.encode(func(write func(*batch.Batch) error) error {
		builder := batch.NewBuilder(columns.rows)
		for some := range slices.Chunk(rows, readRows) {
			for _, row := range some {
				builder.Column(0).AppendString(path)
				builder.Column(1).AppendInt64(row)
				builder.EndRow(batch.NoTime)
			}
			b := builder.Finish("", 0)
			err := write(b)
			b.Release()
			if err != nil {
				return err
			}
		}
		return nil
	})
	// Equal bounds tell readers that the file applies to only this data file.
	f.Columns = []madeField{{ID: pathFieldID, Bytes: f.Size, Values: f.Rows, Lower: []byte(path), Upper: []byte(path)}}
	return f, content, err
}

// addRows adds the files of transactions to a snapshot in order, deletes the rows that they replace, and returns the
// snapshot's operation. protect is the value of protectColumnsField.
func (d *draft) addRows(ctx context.Context, all []*prepared, protect bool) (operation table.Operation, err error) {
	var r *replacement
	if slices.ContainsFunc(all, func(p *prepared) bool { return len(p.Keys) > 0 }) {
		r = &replacement{rows: map[string][]int64{}}
		if r.scan, err = d.scan(ctx, d.base, d.base.CurrentSnapshot()); err != nil {
			return "", err
		}
	}
	for _, p := range all {
		files, err := p.dataFiles(d.base)
		if err == nil && len(p.Keys) > 0 {
			if err = r.find(ctx, p); err == nil && protect {
				err = r.checkOmitted(p)
			}
		}
		if err != nil {
			return "", err
		}
		d.added = append(d.added, files...)
		for i := 0; r != nil && i < len(files); i++ {
			r.scan.data = append(r.scan.data, liveFile{DataFile: files[i], sequence: d.base.LastSequenceNumber() + 1})
		}
	}
	dataFiles := len(d.added)
	if r != nil {
		err = r.apply(ctx, d)
	}
	switch {
	case len(d.added) == dataFiles && len(d.removed) == 0:
		return table.OpAppend, err
	case dataFiles == 0:
		return table.OpDelete, err
	}
	return table.OpOverwrite, err
}
