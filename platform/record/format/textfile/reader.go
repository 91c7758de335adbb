// Package textfile splits files into records: lines, CSV rows or JSON values. It detects the
// encoding, line endings, delimiter and JSON arrays from the start of a file. Ambiguous input is
// rejected with a hint.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/charset"
	"github.com/weirstream/weir/platform/record/format/csv"
)

// MaxRecordBytes is the maximum size of a record.
const MaxRecordBytes = 16 << 20

// Header specifies whether the first CSV row is a header.
type Header string

// The header modes.
const (
	WithHeader Header = "yes"
	NoHeader   Header = "no"
	// HeaderIfNamed treats the first row as a header if it contains the column names.
	HeaderIfNamed Header = "if_named"
	// HeaderUnlessData expects a header, unless the first row is evidently data; see Reader.roleOf.
	HeaderUnlessData Header = "unless_data"
)

// Options describes what is known about a file.
type Options struct {
	Format   string         // json, csv or raw
	Encoding string         // a name known to charset; if empty, UTF-8 or the encoding of a byte-order mark
	Schema   *schema.Schema // the columns to fill; nil if unknown
	Header   Header
	Said     format.Options
	// Empty lines are records of format raw.
	Empty bool
	// Grows is set if the file is still being written. A leading JSON array is then assumed to be the only one, without
	// waiting for further input.
	Grows bool
	// Stored is set if reading ahead does not wait for a writer, as it would with a pipe.
	Stored bool
	// Generated is set if a file sink wrote the file. It then has no titles, repeated headers or padding, so lines that
	// resemble them are rows.
	Generated bool
}

// Record is a record's text.
type Record struct {
	Value []byte // valid until the next call
	// Number is the record's first line, counted from 1, or its position in an array.
	Number int64
	// Err is set if the record is invalid. Value then contains its first bytes.
	Err error
}

// cutter finds where records end.
type cutter interface {
	// Cut returns the length of the first record in text, including its separator, or 0 if more text is required.
	Cut(text []byte, last bool) int
}

// Reader reads records. It is not safe for concurrent use.
type Reader struct {
	o    Options
	text *charset.Reader
	buf  []byte
	// buf[start:end] has been read but not returned yet.
	start, end int
	ended      bool  // the input has ended
	deferred   error // from readAhead; it is reported after the buffered records
	offset     int64
	number     int64 // the number of lines or items consumed

	begun     bool
	lineEnd   byte
	cut       cutter
	items     *items // the cutter of an array; nil if records are lines
	blankRows bool   // an empty line is a row whose only field is null
	padding   string // a line of only these bytes is an empty spreadsheet row, which is skipped
	notes     []string
	head      *csv.Head

	skipsHeaders bool // a line that equals the header is not a row

	limit int    // the maximum record size in bytes
	long  []byte // the start of an oversized record whose end has not been found yet
}

// firstBuffer is the initial size of the read buffer.
const firstBuffer = 64 << 10

// New returns a reader. Next returns read errors of in, and the following call continues at the
// same position.
func New(in io.Reader, o Options) (*Reader, error) {
	text, err := charset.NewReader(in, o.Encoding)
	if err != nil {
		return nil, err
	}
	if _, err := csv.CheckDelimiter(o.Said.Delimiter); err != nil {
		return nil, err
	}
	return &Reader{o: o, text: text, buf: make([]byte, firstBuffer), limit: MaxRecordBytes}, nil
}

// Said returns the format options for the decoder, including the detected ones. It is valid after
// Begin.
func (r *Reader) Said() format.Options { return r.o.Said }

// Head returns the header of a CSV file, or nil.
func (r *Reader) Head() *csv.Head { return r.head }

// RepeatsHeader reports whether a record equals the header, as in concatenated CSV files.
func (r *Reader) RepeatsHeader(record []byte) bool {
	return r.head != nil && !r.o.Generated && string(bytes.TrimPrefix(record, []byte("\ufeff"))) == r.o.Said.Header
}

// Notes returns log messages about the options that were detected.
func (r *Reader) Notes() []string { return r.notes }

// Listed reports whether Record.Number counts array items instead of lines.
func (r *Reader) Listed() bool { return r.items != nil }

// Position returns the offset of the next record and the number of lines or items before it. The
// offset counts bytes of the file if it is UTF-8, and bytes of the converted text otherwise.
func (r *Reader) Position() (offset, number int64) { return r.offset, r.number }

// Buffered reports whether there is buffered input that has not been returned.
func (r *Reader) Buffered() bool { return r.end > r.start }

// Next returns the next record, or io.EOF.
func (r *Reader) Next() (Record, error) {
	if err := r.Begin(); err != nil {
		return Record{}, err
	}
	for {
		before := r.number
		text, err := r.take()
		if errors.Is(err, io.EOF) && r.items != nil && r.items.unclosed {
			r.items.unclosed = false
			return Record{Value: []byte{}, Number: before + 1, Err: errUnclosed}, nil
		}
		if err != nil && !errors.Is(err, errTooLong) {
			return Record{}, err
		}
		if r.o.Format != "raw" && string(text) == dosEOF {
			continue
		}
		rec := Record{Value: r.value(text), Number: before + 1, Err: err}
		if err != nil || !r.blank(rec.Value) {
			return rec, nil //nolint:nilerr // the record contains the error
		}
	}
}

// dosEOF is Ctrl-Z, which some Windows programs append to a text file.
const dosEOF = "\x1a"

var errUnclosed = errors.New("the JSON array has no closing bracket: the file is truncated, so records may be missing")

// value strips the separators from a record's text.
func (r *Reader) value(text []byte) []byte {
	if r.items != nil {
		return text[r.items.from:]
	}
	text, terminated := bytes.CutSuffix(text, []byte{r.lineEnd})
	if r.o.Format == "raw" {
		return bytes.TrimSuffix(text, []byte{'\r'})
	}
	if !terminated {
		text = bytes.TrimSuffix(bytes.TrimSuffix(text, []byte(dosEOF)), []byte{'\n'})
	}
	return bytes.TrimRight(text, "\r")
}

func (r *Reader) blank(value []byte) bool {
	if r.o.Format == "raw" {
		return len(value) == 0 && !r.o.Empty
	}
	if r.o.Generated {
		return len(value) == 0 && !r.blankRows
	}
	if r.skipsHeaders && r.RepeatsHeader(value) {
		return true
	}
	return !r.blankRows && len(bytes.TrimSpace(bytes.TrimLeft(value, r.padding))) == 0
}

var errTooLong = fmt.Errorf("the record exceeds the limit of %d MiB; split the record, or check that the file is a text file", MaxRecordBytes>>20)

// keptBytes is how much of an oversized record is returned.
const keptBytes = 1 << 10

// take returns the text of the next record and advances past it.
func (r *Reader) take() ([]byte, error) {
	for {
		if r.long != nil {
			text, err := r.skipLong()
			if text != nil || err != nil {
				return text, err
			}
		} else {
			text := r.buf[r.start:min(r.end, r.start+r.limit)]
			full := len(text) == r.limit
			n := 0
			if len(text) > 0 {
				n = r.cut.Cut(text, r.ended && !full)
			}
			if c, ok := r.cut.(*csv.Cutter); n == 0 && ok && full {
				n = c.Stop(text) // an unclosed quote is more likely than such a long field
			}
			switch {
			case n > 0:
				return r.move(n), nil
			case full:
				r.long = bytes.Clone(text[:min(len(text), keptBytes)])
				continue
			case r.ended:
				return nil, io.EOF
			}
		}
		if err := r.fill(); err != nil {
			return nil, err
		}
	}
}

// skipLong skips to the end of the line of an oversized record. It returns nil if that end has not been read yet.
func (r *Reader) skipLong() ([]byte, error) {
	if r.items != nil {
		r.items.from = 0
	}
	rest := r.end - r.start
	i := bytes.IndexByte(r.buf[r.start:r.end], r.lineEnd)
	switch {
	case i >= 0:
		r.move(i + 1)
	case !r.ended:
		r.offset += int64(rest)
		r.start = r.end
		return nil, nil
	case rest > 0:
		r.move(rest)
	default:
		r.number++
	}
	text := r.long
	r.long = nil
	r.restart()
	return text, errTooLong
}

// move consumes and returns the next n bytes, and counts their lines or items.
func (r *Reader) move(n int) []byte {
	text := r.buf[r.start : r.start+n : r.start+n]
	r.start += n
	r.offset += int64(n)
	switch {
	case r.items != nil:
		if r.items.from < n {
			r.number++
		}
	case text[n-1] != r.lineEnd:
		r.number += 1 + int64(bytes.Count(text, []byte{r.lineEnd}))
	case r.o.Format == "csv":
		r.number += int64(bytes.Count(text, []byte{r.lineEnd}))
	default:
		r.number++
	}
	return text
}

// fill reads more input. It can move the contents of buf, which invalidates the records returned earlier.
func (r *Reader) fill() error {
	if err := r.deferred; err != nil {
		r.deferred = nil
		return err
	}
	if r.end == len(r.buf) {
		if r.start > len(r.buf)/2 {
			r.end = copy(r.buf, r.buf[r.start:r.end])
		} else {
			more := make([]byte, 2*len(r.buf))
			r.end = copy(more, r.buf[r.start:r.end])
			r.buf = more
		}
		r.start = 0
	}
	n, err := r.text.Read(r.buf[r.end:])
	r.end += n
	if errors.Is(err, io.EOF) {
		r.ended, err = true, nil
	}
	return err
}
