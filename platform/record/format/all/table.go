package all

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/avro"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// table is a format whose files contain their own schema.
type table struct {
	name, magic string
	read        func(format.Sized) (format.Table, error)
	write       func(io.Writer, *schema.Schema, format.Options) (format.TableWriter, error)
}

const parquetName = "parquet"

var tables = []table{
	{"avro", avro.Magic,
		func(f format.Sized) (format.Table, error) { return avro.ReadContainer(f) },
		func(w io.Writer, s *schema.Schema, o format.Options) (format.TableWriter, error) {
			return avro.NewWriter(w, s, o)
		}},
	parquetTable,
}

func findTable(name string) *table {
	for i := range tables {
		if tables[i].name == name {
			return &tables[i]
		}
	}
	return nil
}

// IsTable reports whether files of a format contain their own schema.
func IsTable(name string) bool { return findTable(name) != nil }

// CheckTable rejects options that do not apply to files that contain their own schema.
func CheckTable(name string, o format.Options) error {
	if o.Schema != "" && !HasSchema(name) {
		return fmt.Errorf("format %s does not support the schema option, because its files contain their own schema", name)
	}
	return (&entry{name: name, is: hasSchema | isDerived}).checkOptions(o)
}

// OfFile returns the format for a file name, or an empty string.
func OfFile(path string) string {
	if name := strings.TrimPrefix(strings.ToLower(filepath.Ext(path)), "."); IsTable(name) {
		return name
	}
	return textfile.FormatOf(path)
}

// OpenTable reads the header of a file.
func OpenTable(name string, f format.Sized) (format.Table, error) { return findTable(name).read(f) }

// NewTableWriter starts a file in a format.
func NewTableWriter(name string, w io.Writer, s *schema.Schema, o format.Options) (format.TableWriter, error) {
	return findTable(name).write(w, s, o)
}

// File is a file to read a table from.
type File struct {
	*os.File
	Bytes int64
}

// Size implements format.Sized.
func (f File) Size() int64 { return f.Bytes }

// OpenFile determines a file's size.
func OpenFile(f *os.File) (File, error) {
	info, err := f.Stat()
	if err != nil {
		return File{}, err
	}
	return File{f, info.Size()}, nil
}

// Lines returns the rows of a file as JSON lines, or nil if the file has no schema. The caller
// closes the file.
func Lines(f *os.File) (io.Reader, error) {
	file, err := OpenFile(f)
	if err != nil || file.Bytes == 0 {
		return nil, err
	}
	head := make([]byte, 4)
	if _, err := f.ReadAt(head, 0); err != nil {
		return nil, nil //nolint:nilerr // a pipe, or shorter than any table
	}
	for _, t := range tables {
		if string(head) != t.magic {
			continue
		}
		of, err := t.read(file)
		if err != nil {
			return nil, err
		}
		columns, err := of.Columns()
		if err != nil {
			return nil, err
		}
		rows, err := of.Rows(columns, format.Options{}, format.Place{})
		if err != nil {
			return nil, err
		}
		return &lines{rows: rows, builder: batch.NewBuilder(columns), encoder: json.NewEncoder(columns).KeepNonFinite()}, nil
	}
	return nil, nil
}

type lines struct {
	rows    format.Rows
	builder *batch.Builder
	encoder *json.Encoder
	text    []byte
	rest    []byte // of text
}

// linesAtOnce is the number of rows that are read at a time.
const linesAtOnce = 256

// Read implements io.Reader.
func (l *lines) Read(to []byte) (int, error) {
	for len(l.rest) == 0 {
		var first error
		err := l.rows.Read(l.builder, linesAtOnce, func(bad format.BadRow) {
			if first == nil {
				first = fmt.Errorf("row %d: %w", bad.Number, bad.Why)
			}
		})
		if first != nil {
			return 0, first
		}
		l.text = l.text[:0]
		cols := l.builder.Rows.Columns()
		for i := range l.builder.Len() {
			l.text = append(l.encoder.Append(l.text, cols, i), '\n')
		}
		l.builder.Reset()
		if l.rest = l.text; err != nil && (len(l.text) == 0 || !errors.Is(err, io.EOF)) {
			return 0, err
		}
	}
	n := copy(to, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
