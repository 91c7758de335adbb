package csv

import (
	"bytes"

	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// fields reads the fields of a row one after the other.
type fields struct {
	delimiter byte
	blanks    bool // spaces after a delimiter are not part of a field
	scratch   []byte
}

// field reads the field at pos. next is the offset after its delimiter, or beyond the end.
func (f *fields) field(src []byte, pos int) (field []byte, quoted bool, next int, err *format.Error) {
	for f.blanks && pos < len(src) && src[pos] == ' ' {
		pos++
	}
	if pos < len(src) && src[pos] == '"' {
		field, next, err = f.quoted(src, pos+1)
		return field, true, next, err
	}
	delimiter := f.delimiter
	for i := pos; i < len(src); i++ {
		switch src[i] {
		case delimiter:
			return src[pos:i], false, i + 1, nil
		case '"':
			if isInchMark(src[pos:i]) {
				continue
			}
			return nil, false, 0, &format.Error{Offset: i, Reason: `unexpected quote in an unquoted field: enclose the field in quotes and double the quote`}
		case '\n':
			return nil, false, 0, &format.Error{Offset: i, Reason: "unexpected line break outside quotes: a record must contain exactly one row"}
		}
	}
	return src[pos:], false, len(src) + 1, nil
}

// isInchMark reports whether a quote that follows this text in an unquoted field is data, as in 5" nail. Other quotes
// usually indicate a wrong delimiter or a damaged quoted field, which would shift values into the wrong columns.
func isInchMark(before []byte) bool {
	return len(before) > 0 && scalar.AllDigits(before[len(before)-1:])
}

func (f *fields) quoted(src []byte, start int) (field []byte, next int, err *format.Error) {
	doubled := false
	for i := start; i < len(src); i++ {
		if src[i] != '"' {
			continue
		}
		if i+1 < len(src) && src[i+1] == '"' {
			doubled = true
			i++
			continue
		}
		field = src[start:i]
		if doubled {
			field = f.undouble(field)
		}
		switch {
		case i+1 == len(src):
			return field, len(src) + 1, nil
		case src[i+1] == f.delimiter:
			return field, i + 2, nil
		}
		return nil, 0, &format.Error{Offset: i + 1, Reason: "unexpected text after a closing quote"}
	}
	return nil, 0, &format.Error{Offset: len(src), Reason: "unterminated quoted field"}
}

func (f *fields) undouble(field []byte) []byte {
	out := f.scratch[:0]
	for i := 0; i < len(field); i++ {
		out = append(out, field[i])
		if field[i] == '"' {
			i++
		}
	}
	f.scratch = out
	return out
}

func trimEnd(src []byte) []byte {
	if n := len(src); n > 0 && src[n-1] == '\n' {
		src = src[:n-1]
	}
	return bytes.TrimRight(src, "\r") // from programs that convert the \n of a line ending to \r\n a second time
}

// Splitter splits rows into fields without decoding them.
type Splitter struct {
	fields
	kept []byte
}

// NewSplitter returns a splitter of a file's rows.
func NewSplitter(h Head) *Splitter {
	return &Splitter{fields: fields{delimiter: h.Delimiter, blanks: h.Blanks}}
}

// Split returns the number of fields in a row, the number up to the last non-blank field, and the
// field at a zero-based index. The field is valid until the next call, and is nil if it does not
// exist.
func (s *Splitter) Split(row []byte, number int) (field []byte, count, filled int, err error) {
	row = trimEnd(row)
	for pos := 0; pos <= len(row); {
		f, _, next, err := s.field(row, pos)
		if err != nil {
			return nil, 0, 0, err
		}
		if count == number {
			s.kept = append(s.kept[:0], f...)
			field = s.kept
		}
		count++
		if len(trimBlanks(f)) > 0 {
			filled = count
		}
		pos = next
	}
	return field, count, filled, nil
}
