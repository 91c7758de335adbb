package iceberg

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/parquet"
)

const (
	readRows = 4096 // decoded at a time
	// A file is read in blocks, because its columns are read alternately in small pieces.
	blockBytes = 512 << 10
	maxBlocks  = 256
)

// blockReader gives random access to a stored file.
type blockReader struct {
	ctx      context.Context
	files    *places
	location string
	size     int64
	blocks   []block // the most recently used is last
	failed   error   // of the storage, which the Parquet reader would report as corruption
}

type block struct {
	offset int64
	bytes  []byte
}

// Size implements format.Sized.
func (r *blockReader) Size() int64 { return r.size }

// ReadAt implements io.ReaderAt.
func (r *blockReader) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < 0 || at >= r.size {
			return n, io.EOF
		}
		b := block{offset: at - at%blockBytes}
		if i := slices.IndexFunc(r.blocks, func(other block) bool { return other.offset == b.offset }); i >= 0 {
			b = r.blocks[i]
			r.blocks = slices.Delete(r.blocks, i, i+1)
		} else if b.bytes, err = r.files.readRange(r.ctx, r.location, b.offset, min(blockBytes, r.size-b.offset)); err != nil {
			r.failed = err
			return n, err
		}
		r.blocks = append(r.blocks[max(len(r.blocks)+1-maxBlocks, 0):], b)
		n += copy(p[n:], b.bytes[at-b.offset:])
	}
	return n, nil
}

// fileReader reads the rows of a data or delete file.
type fileReader struct {
	storage *blockReader
	rows    format.Rows
	builder *batch.Builder
	deleted []int64 // sorted positions
}

// projection is the columns to read, with their field IDs.
type projection struct {
	rows     *schema.Schema
	ids      []parquet.ID
	instants bool // see format.Options.RequireInstants
}

// openFile starts to read the rows after a position, except for the deleted ones.
func (t *tableStore) openFile(ctx context.Context, f apache.DataFile, p projection, deleted []int64, after format.Place) (*fileReader, error) {
	if f.FileFormat() != apache.ParquetFile {
		return nil, fmt.Errorf("%w: %s is in %s format, but only Parquet is supported", connector.ErrPermanent, f.FilePath(), f.FileFormat())
	}
	r := &fileReader{storage: &blockReader{ctx: ctx, files: t.files, location: f.FilePath(), size: f.FileSizeBytes()}, builder: batch.NewBuilder(p.rows), deleted: deleted}
	file, err := parquet.ReadTable(r.storage)
	if err == nil {
		r.rows, err = file.NumberedRows(p.rows, p.ids, format.Options{RequireInstants: p.instants}, after)
	}
	if err != nil {
		return nil, r.explain(err)
	}
	return r, nil
}

func (r *fileReader) explain(err error) error {
	if r.storage.failed != nil {
		return fmt.Errorf("read %s: %w", r.storage.location, r.storage.failed)
	}
	return fmt.Errorf("%w: read %s: %w", connector.ErrPermanent, r.storage.location, err)
}

// next returns the next rows, which may be none, and passes those that do not fit the columns to bad. The origin of each
// row is its position plus one. It returns io.EOF after the last rows.
func (r *fileReader) next(ctx context.Context, bad func(format.BadRow)) (*batch.Batch, error) {
	r.storage.ctx = ctx
	isDeleted := func(number int64) bool {
		_, found := slices.BinarySearch(r.deleted, number-1)
		return found
	}
	before := r.rows.Place().Rows
	err := r.rows.Read(r.builder, min(readRows, fetchsize.From(ctx).Room(0)), func(row format.BadRow) {
		if !isDeleted(row.Number) {
			bad(row)
		}
	})
	switch {
	case r.storage.failed != nil || err != nil && !errors.Is(err, io.EOF):
		return nil, r.explain(err)
	case err != nil && r.rows.Place().Rows == before:
		return nil, io.EOF
	}
	b := r.builder.Finish("", 0)
	if len(r.deleted) > 0 && b.Len() > 0 {
		live := b.Select(b.Len())[:0]
		for i, number := range b.Origin.Sequences {
			if !isDeleted(int64(number)) {
				live = append(live, int32(i))
			}
		}
		b.Sel = live
	}
	return b, nil
}

// eachBatch passes the rows of a file to use, except for the deleted ones. A batch is valid until use returns.
func (t *tableStore) eachBatch(ctx context.Context, f apache.DataFile, columns []column, deleted []int64, use func(*batch.Batch) error) error {
	p, err := projectionOf(columns)
	if err != nil {
		return err
	}
	r, err := t.openFile(ctx, f, p, deleted, format.Place{})
	for err == nil {
		var b *batch.Batch
		var invalid error
		if b, err = r.next(ctx, func(row format.BadRow) { invalid = row.Why }); err == nil {
			if invalid != nil {
				err = r.explain(invalid)
			} else if b.Len() > 0 {
				err = use(b)
			}
			b.Release()
		}
	}
	if connector.AtEnd(err) {
		return nil
	}
	return err
}

// eachKey passes the encoded key and the position of each row of a file to use.
func (t *tableStore) eachKey(ctx context.Context, f apache.DataFile, columns []column, use func(key []byte, row int64)) error {
	var key []byte
	return t.eachBatch(ctx, f, columns, nil, func(b *batch.Batch) error {
		for i, number := range b.Origin.Sequences {
			key = appendKey(key[:0], b.Columns, i)
			use(key, int64(number)-1)
		}
		return nil
	})
}
