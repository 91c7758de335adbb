package format

import (
	"io"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Table is a file that contains its own schema, such as a Parquet file. Its rows are stored in
// blocks.
type Table interface {
	// Columns returns columns that can hold all of the table's values.
	Columns() (*schema.Schema, error)
	// Rows reads the named columns of the rows after a position.
	Rows(columns *schema.Schema, o Options, after Place) (Rows, error)
}

// Rows are the rows of a Table. They are not safe for concurrent use.
type Rows interface {
	// Read appends up to the given number of rows to a builder. The sequence of each row is its row number, counted
	// from 1. Rows that do not match the columns are passed to bad. It returns io.EOF after the last row. Any other
	// error applies to the whole file.
	Read(b *batch.Builder, most int, bad func(BadRow)) error
	// Place returns the position of the next row.
	Place() Place
}

// BadRow is a row that does not fit the columns.
type BadRow struct {
	Number int64
	Value  []byte // the raw record, if the format has records; valid during the call
	Why    error
}

// Place is the position of a row in a table.
type Place struct {
	Block int64 `json:"block"` // the block's number or byte offset
	Row   int64 `json:"row"`   // in the block
	Rows  int64 `json:"rows"`  // the number of preceding rows in the file
}

// TableWriter writes a Table. It is not safe for concurrent use.
type TableWriter interface {
	Write(cols []frame.Column, rows int) error
	// Close writes the end of the file. It does not close the underlying writer.
	Close() error
}

// Sized is a random-access file with a known size.
type Sized interface {
	io.ReaderAt
	Size() int64
}
