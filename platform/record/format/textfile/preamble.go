package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Begin reads the part of the file before the first record, if it has not been read yet.
func (r *Reader) Begin() error {
	if r.begun {
		return nil
	}
	if r.lineEnd == 0 {
		if err := r.findLineEnd(); err != nil {
			return err
		}
	}
	r.cut = &lines{end: r.lineEnd}
	var err error
	switch r.o.Format {
	case "csv":
		err = r.beginRows()
	case "json":
		err = r.beginValues()
	}
	if err != nil {
		return err
	}
	r.begun = true
	return nil
}

// sampledLines is the number of line endings that decide which kind a file has.
const sampledLines = 16

// headBytes is how much of a file is inspected to detect its format.
const headBytes = 64 << 10

// findLineEnd detects the line ending. Only classic Mac OS files end lines with a bare \r.
func (r *Reader) findLineEnd() error {
	for {
		head := r.buf[r.start:r.end]
		switch feeds := r.lineEnds(head, '\n'); {
		case feeds != nil && r.o.Format == "csv" && len(r.lineEnds(bytes.TrimRight(head[:feeds[0]], "\r"), '\r')) >= len(feeds):
			r.lineEnd = '\r' // an editor has added the line feed
		case feeds != nil:
			r.lineEnd = '\n'
		case !r.ended && (len(head) < headBytes || r.mayContinueFirstLine(head)):
			if err := r.fill(); err != nil {
				return err
			}
			continue
		case r.lineEnds(head, '\r') != nil:
			r.lineEnd = '\r'
		default:
			r.lineEnd = '\n'
		}
		mark, asItStands := r.text.AsItStands()
		r.offset = int64(mark)
		if !asItStands && r.o.Encoding == "" {
			r.notes = append(r.notes, "the encoding is UTF-16")
		}
		return nil
	}
}

// mayContinueFirstLine reports whether the carriage returns so far could belong to one long line, such as a progress bar in
// a log, or to a line ending that is incomplete.
func (r *Reader) mayContinueFirstLine(head []byte) bool {
	first := bytes.IndexByte(head, '\r')
	return first == len(head)-1 || first >= 0 && r.o.Format == "raw" && len(head) < r.limit
}

// lineEnds returns the offsets at which a byte ends a line. In CSV it can also occur inside quoted fields. The delimiter is
// not known yet, but a quote after a letter or a digit, as in 5", cannot open a field.
func (r *Reader) lineEnds(text []byte, sign byte) (offsets []int) {
	quoted, inWord := false, false
	for i, c := range text {
		switch {
		case c == sign && !quoted:
			if offsets, inWord = append(offsets, i), false; len(offsets) == sampledLines {
				return offsets
			}
		case c == '"' && r.o.Format == "csv" && (quoted || !inWord):
			quoted, inWord = !quoted, false
		case c != '"':
			inWord = c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z'
		}
	}
	return offsets
}

// peek returns the first record without consuming it, or io.EOF if there is none.
func (r *Reader) peek(c cutter, limit int) ([]byte, error) {
	for {
		text := r.buf[r.start:r.end]
		if len(text) > 0 {
			if n := c.Cut(text, r.ended); n > 0 {
				return text[:n], nil
			}
		}
		if r.ended {
			return nil, io.EOF
		}
		if len(text) > limit {
			return text, nil
		}
		if err := r.fill(); err != nil {
			return nil, err
		}
	}
}

// beginRows reads the header and detects the field delimiter.
func (r *Reader) beginRows() error {
	said := &r.o.Said
	r.readAhead()
	for {
		delimiter, err := csv.CheckDelimiter(said.Delimiter)
		if err != nil {
			return err
		}
		c := &csv.Cutter{Delimiter: delimiter, End: r.lineEnd}
		r.cut = c
		if said.Delimiter == "" && r.o.Header != NoHeader {
			c = &csv.Cutter{End: r.lineEnd}
		}
		row, err := r.peek(c, r.limit)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		text := r.value(row)
		if by, ok := separator(text); ok && !r.o.Generated {
			if said.Delimiter == "" {
				said.Delimiter, said.DelimiterFound = by, true
			}
			r.move(len(row))
			continue
		}
		if r.o.Header == NoHeader {
			r.blankRows = r.hasOneNullableColumn()
			return nil
		}
		if len(bytes.TrimSpace(text)) == 0 && !r.o.Generated {
			r.move(len(row))
			continue
		}
		if isEmptyRow(text) && !r.o.Generated {
			skipped, err := r.skipEmptyRows()
			if err != nil {
				return err
			}
			if skipped {
				continue
			}
		}
		title, err := r.titleLength(len(row))
		if err != nil {
			return err
		}
		if title > 0 {
			r.move(title)
			r.notes = append(r.notes, fmt.Sprintf("the header is on line %d", r.number+1))
			continue
		}
		row = r.buf[r.start : r.start+len(row)] // the buffer may have moved
		return r.header(row, r.value(row))
	}
}

// hasOneNullableColumn reports whether an empty line is a valid row of a file without a header.
func (r *Reader) hasOneNullableColumn() bool {
	s := csv.Declared(r.o.Schema, r.o.Said)
	return s != nil && s.Len() == 1 && s.Fields[0].Type.Nullable
}

// separator parses Excel's sep= line, which declares the field delimiter.
func separator(line []byte) (string, bool) {
	line = bytes.Trim(line, `"`)
	if len(line) == len("sep=;") && strings.EqualFold(string(line[:4]), "sep=") {
		return string(line[4:]), true
	}
	return "", false
}

// header checks whether a row names the columns, and consumes it if so.
func (r *Reader) header(row, text []byte) error {
	h, err := csv.ReadHead(text, r.o.Schema, r.o.Said)
	switch {
	case err != nil:
	case r.o.Schema != nil:
		err = h.Check(r.o.Schema)
	default:
		err = r.title(h, text, len(row))
	}
	if err != nil && !r.o.Generated {
		if n := r.laterHeader(len(row)); n > 0 {
			return fmt.Errorf("line %d (%q) is not a header; the header is on line %d, so delete the lines above it", r.number+1, clip(text), n)
		}
	}
	role := headerRow
	if r.o.Header == HeaderIfNamed || r.o.Header == HeaderUnlessData {
		role = r.roleOf(text)
	}
	if role == ambiguousRow {
		return fmt.Errorf("cannot determine whether line %d (%q) is a header or a row, because only some of its fields are column names; %s", r.number+1, clip(text), ambiguityHints[r.o.Header])
	}
	if said := r.o.Said; role.isData() && !r.o.Generated && said.Decimal == "," && said.Delimiter == "" && bytes.IndexByte(text, ';') >= 0 {
		return fmt.Errorf("cannot determine whether commas or semicolons separate the fields of line %d (%q); set delimiter", r.number+1, clip(text))
	}
	if err != nil && r.o.Header == HeaderIfNamed && !h.IsHeader(r.o.Schema) || role.isData() {
		r.blankRows = r.hasOneNullableColumn()
		return nil
	}
	if err != nil {
		if r.o.Header == HeaderIfNamed {
			return fmt.Errorf("line %d: %w", r.number+1, err)
		}
		return fmt.Errorf("line %d: %w; if the file has no header, set the header option to 'no'", r.number+1, err)
	}
	r.o.Said.Header, r.head = string(text), &h
	r.cut = &csv.Cutter{Delimiter: h.Delimiter, Blanks: h.Blanks, End: r.lineEnd}
	if len(h.Names) > 1 && !r.o.Said.NullGiven {
		r.padding = string([]byte{h.Delimiter, ' '})
	}
	r.skipsHeaders = len(h.Names) > 1 && !r.o.Generated
	if h.Found && h.Delimiter != ',' {
		r.notes = append(r.notes, fmt.Sprintf("the delimiter is %q", h.Delimiter))
	}
	if r.o.Schema != nil && len(h.Names) == 1 {
		declared := csv.Declared(r.o.Schema, r.o.Said)
		columns, err := h.Columns(declared)
		r.blankRows = err == nil && columns[0] >= 0 && declared.Fields[columns[0]].Type.Nullable
		r.skipsHeaders = err == nil && columns[0] >= 0 && !declared.Fields[columns[0]].Type.Kind.VarLen() && !scalar.AllDigits(text)
	}
	r.move(len(row))
	return nil
}

const maxShown = 60

func clip(text []byte) string {
	if len(text) <= maxShown {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:maxShown]), "") + "…"
}

// shapeBytes is the maximum size of a first JSON value that spans several lines.
const shapeBytes = 1 << 20

// beginValues detects whether each line is one JSON value, as expected. Otherwise, the file is an array of objects, or a
// sequence of objects that span several lines.
func (r *Reader) beginValues() error {
	head, err := r.signs(2)
	if err != nil || head != "[{" && head != "[]" && !strings.HasPrefix(head, "{") {
		return err
	}
	listed := head[0] == '['
	line, err := r.peek(&lines{end: r.lineEnd}, shapeBytes)
	for err == nil && len(bytes.TrimSpace(line)) == 0 {
		r.move(len(line))
		line, err = r.peek(&lines{end: r.lineEnd}, shapeBytes)
	}
	if err != nil {
		return err
	}
	n, more, err := new(json.Cutter).Cut(line)
	switch {
	case err != nil && !more && listed:
		listed = n > 1 // an invalid line or item affects only itself
	case !listed && (err == nil || !more): // Amazon Data Firehose writes objects without a separator
		if err != nil {
			n = invalidObjectLength(line, n, 0, r.lineEnd)
		}
		listed = n > 0 && bytes.HasPrefix(bytes.TrimLeft(line[n:], " \t"), []byte("{"))
	case err == nil:
		// Lines can themselves be arrays. A file with only one such line is an array of records.
		if r.o.Grows {
			break
		}
		rest, err := r.behind(len(line))
		if err != nil || rest {
			return err
		}
	case string(bytes.TrimSpace(line)) == "{": // an indented object, even if it is invalid
		listed = true
	case !listed:
		if listed, err = r.whole(); err != nil {
			return err
		}
	}
	if listed {
		r.items = &items{lineEnd: r.lineEnd, array: head[0] == '[', inside: head[0] == '{'}
		r.cut = r.items
		r.number = 0
	}
	return nil
}

// signs returns the first n bytes of the text that are not white space.
func (r *Reader) signs(n int) (string, error) {
	for {
		var found []byte
		for _, c := range r.buf[r.start:r.end] {
			if c > ' ' {
				if found = append(found, c); len(found) == n {
					return string(found), nil
				}
			}
		}
		if r.ended {
			return string(found), nil
		}
		if err := r.fill(); err != nil {
			return "", err
		}
	}
}

// behind reports whether anything but white space follows the first n bytes.
func (r *Reader) behind(n int) (bool, error) {
	for {
		if len(bytes.TrimSpace(r.buf[r.start+n:r.end])) > 0 {
			return true, nil
		}
		if r.ended {
			return false, nil
		}
		if err := r.fill(); err != nil {
			return false, err
		}
	}
}

// whole reports whether the text starts with a complete value, which can span any number of lines.
func (r *Reader) whole() (bool, error) {
	for tried := 0; ; {
		if size := r.end - r.start; size >= 2*tried || r.ended {
			_, more, err := new(json.Cutter).Cut(r.buf[r.start:r.end])
			if err == nil || !more || r.ended || size > shapeBytes {
				return err == nil, nil
			}
			tried = size
		}
		if err := r.fill(); err != nil {
			return false, err
		}
	}
}
