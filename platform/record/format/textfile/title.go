package textfile

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/record/format/csv"
)

// titleRows is the maximum number of rows that are searched for a later header.
const titleRows = 30

// maxTitleRows is the maximum number of rows that are skipped above a header.
const maxTitleRows = 100

// below yields the buffered rows after the offset from, with their line numbers. It reads no further, because a pipe may have
// no more input yet.
func (r *Reader) below(from int, c csv.Cutter, yield func(line int64, row []byte) bool) {
	text := r.buf[r.start:r.end]
	for range titleRows {
		n := 0
		if rest := text[from:]; len(rest) > 0 {
			n = c.Cut(rest, r.ended)
		}
		if n == 0 {
			return
		}
		line := r.number + int64(bytes.Count(text[:from], []byte{r.lineEnd})) + 1
		if !yield(line, r.value(text[from:from+n])) {
			return
		}
		from += n
	}
}

// titleLength returns the number of bytes above the header, given the length of the first row. The header is the first row
// in the first headBytes that names most of the columns.
func (r *Reader) titleLength(first int) (int, error) {
	if r.o.Schema == nil || r.o.Generated {
		return 0, nil
	}
	line := r.value(r.buf[r.start : r.start+first])
	fits := false
	if h, err := csv.ReadHead(line, r.o.Schema, r.o.Said); err == nil {
		if _, convincing := h.Evidence(r.o.Schema); convincing {
			return 0, nil
		}
		fits = h.Fits(r.o.Schema)
	}
	role := headerRow
	if r.o.Header != WithHeader {
		role = r.roleOf(line)
	}
	if role == completeRow {
		return 0, nil
	}
	waits := !fits && role == headerRow && r.o.Header != HeaderIfNamed // the alternative is an error
	cut := csv.Cutter{End: r.lineEnd}
	for from, rows := first, 0; from < headBytes && rows < maxTitleRows; {
		rest, n := r.buf[r.start+from:r.end], 0
		if len(rest) > 0 {
			n = cut.Cut(rest, r.ended)
		}
		switch {
		case n > 0 && r.isHeader(r.value(rest[:n]), fits):
			return from, nil
		case n > 0:
			from, rows = from+n, rows+1
		case !waits || r.ended || len(rest) >= headBytes:
			return 0, nil
		default:
			if err := r.fill(); err != nil {
				return 0, err
			}
		}
	}
	return 0, nil
}

// isHeader reports whether a row names most of the columns. To replace a first row that is a valid header, it must name all.
func (r *Reader) isHeader(row []byte, replaces bool) bool {
	h, err := csv.ReadHead(row, r.o.Schema, r.o.Said)
	if err != nil {
		return false
	}
	named, convincing := h.Evidence(r.o.Schema)
	return convincing && (!replaces || named == csv.Declared(r.o.Schema, r.o.Said).Len()) && r.roleOf(row) == headerRow
}

// laterHeader returns the line number of a later row that names the columns, or 0 if there is none.
func (r *Reader) laterHeader(from int) (found int64) {
	if r.o.Schema == nil {
		return 0
	}
	r.below(from, csv.Cutter{End: r.lineEnd}, func(line int64, row []byte) bool {
		if h, err := csv.ReadHead(row, r.o.Schema, r.o.Said); err == nil && h.Fits(r.o.Schema) && r.roleOf(row) == headerRow {
			found = line
		}
		return found == 0
	})
	return found
}

// title rejects a title above the header when the columns are unknown. A title has far fewer fields than a later row, or has
// one field while two rows have the same number of fields with another delimiter.
func (r *Reader) title(h csv.Head, text []byte, from int) (err error) {
	named := 0
	for _, name := range h.Names {
		if strings.TrimSpace(name) != "" {
			named++
		}
	}
	rows := csv.NewSplitter(h)
	var others [len(csv.Delimiters)]int // the field counts of the previous row
	r.below(from, csv.Cutter{Delimiter: h.Delimiter, Blanks: h.Blanks, End: r.lineEnd}, func(line int64, row []byte) bool {
		_, _, fields, broken := rows.Split(row, -1)
		if broken != nil {
			return true
		}
		for i := range others {
			if r.o.Said.Delimiter != "" || len(h.Names) > 1 {
				break
			}
			_, n, _, broken := csv.NewSplitter(csv.Head{Delimiter: csv.Delimiters[i]}).Split(row, -1)
			if broken == nil && n == others[i] {
				fields = max(fields, n)
			}
			others[i] = n
		}
		if fields > 2*named {
			err = fmt.Errorf("the header %q has too few fields (found %d, expected %d as on line %d); if the line is a title, delete it; otherwise, specify the delimiter", clip(text), named, fields, line)
		}
		return err == nil
	})
	return err
}
