package cli

import (
	"bytes"
	stdjson "encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// textRecord is one record of a file; its bytes are valid until the next one is read.
type textRecord struct {
	key, value []byte // a nil key is none
	header     string // of a row of CSV: the names of its fields
	line       uint64 // its first line, from 1; or which item of a list it is
}

// recordsOf says how a file's records are written and where their keys are.
type recordsOf struct {
	format    string
	keyField  string
	separator string // between key and value of raw lines
	delimiter string
	encoding  string
	header    string // yes or no, of CSV
}

// recordReader reads the records of a file with their keys.
type recordReader struct {
	recordsOf
	text      *textfile.Reader
	finder    *json.Finder
	rows      *csv.Splitter
	names     []string
	header    string
	keyColumn int
	compact   bytes.Buffer
	nullKeys  atomic.Uint64 // records whose key field is null
}

func newRecordReader(in io.Reader, of recordsOf) (*recordReader, error) {
	text, err := textfile.New(in, textfile.Options{
		Format: of.format, Encoding: of.encoding, Header: textfile.Header(of.header), Said: format.Options{Delimiter: of.delimiter}, Empty: true,
	})
	return &recordReader{recordsOf: of, text: text, finder: json.NewFinder(of.keyField), keyColumn: -1}, err
}

// next gives the next record; io.EOF is the end, errLinger a pause.
func (r *recordReader) next() (textRecord, error) {
	found, err := r.text.Next()
	if err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, errLinger) {
			return textRecord{}, err
		}
		return textRecord{}, fail(ExitRefused, err, "for the input options, see: weir topic publish --help")
	}
	rec := textRecord{value: found.Value, line: uint64(found.Number)}
	if err = found.Err; err == nil {
		switch r.format {
		case "json":
			rec.key, err = r.jsonKey(&rec)
		case "csv":
			rec.key, err = r.csvKey(rec.value)
			rec.header = r.header
		default:
			err = r.rawKey(&rec)
		}
	}
	if err != nil {
		what := "line"
		if r.text.Listed() {
			what = "item"
		}
		hint := "fix the line, or use --format raw to publish it unparsed"
		if missing, ok := errors.AsType[*missingKeyError](err); ok {
			hint = missing.hint()
		}
		return textRecord{}, fail(ExitRefused, fmt.Errorf("%s %d: %w", what, rec.line, err), "%s", hint)
	}
	return rec, nil
}

// jsonKey checks the record and finds its key.
func (r *recordReader) jsonKey(rec *textRecord) (key []byte, err error) {
	if r.keyField == "" {
		err = json.Check(rec.value)
	} else {
		var ok bool
		if key, ok, err = r.finder.Find(rec.value); err == nil && !ok {
			err = r.checkNullKey(rec)
		}
	}
	if err == nil && bytes.IndexByte(rec.value, '\n') >= 0 {
		r.compact.Reset() // readers of the topic expect a line
		if err = stdjson.Compact(&r.compact, rec.value); err == nil {
			rec.value = r.compact.Bytes()
		}
	}
	return key, err
}

// csvHeader reads the names that the file begins with.
func (r *recordReader) csvHeader() error {
	said := r.text.Said()
	if said.Header == "" {
		by, err := csv.CheckDelimiter(said.Delimiter)
		r.rows = csv.NewSplitter(csv.Head{Delimiter: by})
		return err
	}
	h, err := csv.ReadHead([]byte(said.Header), nil, said)
	if err != nil {
		return err
	}
	r.rows, r.names, r.header = csv.NewSplitter(h), h.Names, h.Text()
	if r.keyField == "" {
		return nil
	}
	if r.keyColumn = slices.Index(h.Names, r.keyField); r.keyColumn < 0 {
		r.keyColumn = slices.IndexFunc(h.Names, func(name string) bool { return csv.Fold(name) == csv.Fold(r.keyField) })
	}
	if r.keyColumn < 0 {
		return &missingKeyError{r.keyField, h.Names}
	}
	return nil
}

func (r *recordReader) csvKey(row []byte) ([]byte, error) {
	if r.rows == nil {
		if err := r.csvHeader(); err != nil {
			return nil, err
		}
	}
	key, n, filled, err := r.rows.Split(row, r.keyColumn)
	if err != nil {
		return nil, err
	}
	if r.names != nil && (n < len(r.names) || filled > len(r.names)) {
		return nil, fmt.Errorf("the row has %d fields, but the header has %d: %.60q; if the first line is a title, remove it; otherwise, set --delimiter", n, len(r.names), r.header)
	}
	return key, nil
}

func (r *recordReader) rawKey(rec *textRecord) error {
	if r.separator == "" {
		return nil
	}
	key, value, ok := bytes.Cut(rec.value, []byte(r.separator))
	if !ok {
		return fmt.Errorf("key separator %q not found", r.separator)
	}
	rec.key, rec.value = key[:len(key):len(key)], value
	return nil
}
