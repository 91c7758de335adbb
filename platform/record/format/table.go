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
	// Columns gives those that hold all of its values.
	Columns() (*schema.Schema, error)
	// Rows reads some columns of the rows behind a place, by their names.
	Rows(columns *schema.Schema, o Options, after Place) (Rows, error)
}

// Rows are the rows of a Table. They are not safe for concurrent use.
type Rows interface {
	// Read appends at most so many rows to a builder of their columns, each ended with its
	// number, from 1 on, as the sequence. Those that do not fit go to bad. io.EOF: there are
	// no more. Any other error is of the file.
	Read(b *batch.Builder, most int, bad func(BadRow)) error
	// Place is where the next row stands.
	Place() Place
}

// BadRow is a row that does not fit the columns.
type BadRow struct {
	Number int64
	Value  []byte // the record, where the format has some; valid during the call
	Why    error
}

// Place is the position of a row in a table.
type Place struct {
	Block int64 `json:"block"` // its number, or the byte where it begins
	Row   int64 `json:"row"`   // in the block
	Rows  int64 `json:"rows"`  // before it in the file
}

// TableWriter writes a Table. It is not safe for concurrent use.
type TableWriter interface {
	Write(cols []frame.Column, rows int) error
	// Close writes the end. It does not close what is written to.
	Close() error
}

// Sized is a random-access file with a known size.
type Sized interface {
	io.ReaderAt
	Size() int64
}
