// Package csv reads and writes records that are one row of comma-separated
// values (RFC 4180), and finds where the rows of a file end. Columns stand in the
// declared order, or go by the names of a header. Fields in quotes are always
// values; a field without quotes that equals the null text is null. Times are RFC
// 3339 or numbers in a declared unit, binary is in base 64; lists, structs and
// maps have no place in CSV.
//
// It must not know where records come from.
package csv

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// HeaderField is the header of a record in a topic that has the row of names of
// the file that the record's row is from, as it stood there. Rows of files with
// other columns can so share a topic, and their readers need not know the order.
const HeaderField = "Csv-Header"

// Decoder reads rows.
type Decoder struct {
	schema  *schema.Schema
	options format.Options
	unit    int
	units   bool
	own     layout // what the options say
	*layout        // of the row at hand

	header string // of the record that named its columns last
	said   *said  // what header says
	known  map[string]*said

	numbers scalar.Numbers
	dates   scalar.Dates
	binary  []byte
}

// said is what the header of a record says.
type said struct {
	layout
	header string
	failed error // why it says nothing
}

// maxKnown is how many headers are remembered: rows of several files may stand side
// by side in a topic.
const maxKnown = 64

// layout is which column each field of a row fills.
type layout struct {
	fields
	columns []int // -1: none
	absent  []int // columns that no field fills
	// misnamed rejects all rows if an absent column may be one of the unused fields.
	misnamed *format.Error
	// guessed: the file said itself what separates its fields. Where that is a
	// semicolon, as spreadsheets write it where numbers have a decimal comma, a point
	// may stand between thousands.
	guessed bool
}

// NewDecoder makes a decoder of a schema's columns.
func NewDecoder(s *schema.Schema, o format.Options) (*Decoder, error) {
	delimiter, err := check(s, o)
	if err != nil {
		return nil, err
	}
	d := &Decoder{schema: s, options: o, numbers: scalar.Numbers{Separator: o.Decimal}, dates: scalar.Dates{Order: o.Dates}}
	d.layout = &d.own
	if o.TimeUnit != format.NoUnit {
		if d.unit, d.units = o.TimeUnit.Scale(); !d.units {
			return nil, fmt.Errorf("unknown time unit %q: expected s, ms, us or ns", o.TimeUnit)
		}
	}
	if o.Header != "" {
		h, err := ReadHead([]byte(o.Header), s, o)
		if err != nil {
			return nil, fmt.Errorf("cannot read the header: %w", err)
		}
		return d, d.own.byName(h, s, o.CheckNames)
	}
	d.own.byPlace(Head{Delimiter: delimiter, Found: o.DelimiterFound}, s)
	return d, nil
}

// check wants types that CSV has and a delimiter that is none of its own signs.
func check(s *schema.Schema, o format.Options) (delimiter byte, err error) {
	for i := range s.Fields {
		if s.Fields[i].Type.Kind.Nested() {
			return 0, fmt.Errorf("column %q has type %s, which CSV does not support; use format json", s.Fields[i].Name, s.Fields[i].Type)
		}
	}
	if err := o.CheckNotation(); err != nil {
		return 0, err
	}
	return CheckDelimiter(o.Delimiter)
}

// CheckDelimiter gives the byte that an option means; a comma without one.
func CheckDelimiter(text string) (byte, error) {
	switch {
	case text == "":
		return ',', nil
	case text == `\t` || text == "tab":
		return '\t', nil
	case len(text) != 1 || strings.ContainsAny(text, "\"\r\n"):
		return 0, fmt.Errorf("invalid delimiter %q: expected a single character other than a quote or line break", text)
	}
	return text[0], nil
}

// byPlace: fields are the columns in their order.
func (l *layout) byPlace(h Head, s *schema.Schema) {
	*l = layout{fields: fields{delimiter: h.Delimiter, blanks: h.Blanks}, guessed: h.Found}
	for _, field := range h.declaredOr(s).Fields {
		l.columns = append(l.columns, s.Index(field.Name))
	}
}

// byName: fields are the columns that the header names. One of another name is skipped.
func (l *layout) byName(h Head, s *schema.Schema, checkNames bool) error {
	if err := h.Check(s); err != nil {
		return err
	}
	columns, err := h.Columns(s)
	if err != nil {
		return err
	}
	*l = layout{fields: fields{delimiter: h.Delimiter, blanks: h.Blanks}, guessed: h.Found, columns: columns}
	if column, unused := h.Misnamed(s); checkNames && column != "" {
		l.misnamed = &format.Error{Column: column, Reason: fmt.Sprintf("is missing from the header, whose unused fields are %.80q; "+
			"rename the column, or set check_names to false if the fields are unrelated", unused)}
	}
	filled := make([]bool, s.Len())
	for _, c := range columns {
		if c >= 0 {
			filled[c] = true
		}
	}
	for c, ok := range filled {
		if !ok {
			l.absent = append(l.absent, c)
		}
	}
	return nil
}

// Decode implements format.Decoder. A line end behind the row is allowed.
func (d *Decoder) Decode(b *batch.Builder, rec *format.Record) error {
	if rec.Value == nil {
		return &format.Error{Reason: "the record has no value"}
	}
	d.layout = &d.own
	if len(rec.Headers) > 0 {
		if err := d.follow(rec.Headers[HeaderField]); err != nil {
			return err
		}
	}
	err := d.row(b, rec.Value)
	if err != nil {
		b.Cancel()
		err.Blank = d.empty(rec.Value)
		return err
	}
	return nil
}

// follow takes the names that came with a record.
func (d *Decoder) follow(header []byte) error {
	if len(header) == 0 {
		return nil
	}
	if string(header) != d.header {
		now := d.known[string(header)]
		if now == nil {
			now = d.read(header)
			if len(d.known) >= maxKnown || d.known == nil {
				d.known = make(map[string]*said)
			}
			d.known[string(header)] = now
		}
		d.header, d.said = now.header, now
	}
	if d.said.failed != nil {
		return &format.Error{Reason: d.said.failed.Error()}
	}
	d.layout = &d.said.layout
	return nil
}

// read finds the columns of a header. Rows of a topic go by the order of the columns
// where the names do not contradict that.
func (d *Decoder) read(header []byte) *said {
	now := &said{header: string(header)}
	h, err := ReadHead(header, d.schema, d.options)
	if err == nil && !h.inOrder(d.schema) && !h.Fits(d.schema) {
		h, err = ReadHead(header, d.schema, format.Options{Fields: d.options.Fields}) // the file had another delimiter than was thought
	}
	switch {
	case err != nil:
		now.failed = err
	case h.inOrder(d.schema):
		now.byPlace(h, d.schema)
	default:
		now.failed = now.byName(h, d.schema, d.options.CheckNames)
	}
	return now
}

func (d *Decoder) row(b *batch.Builder, src []byte) *format.Error {
	src = trimEnd(src)
	l := d.layout
	if l.misnamed != nil {
		return new(*l.misnamed)
	}
	pos := 0
	for n, i := range l.columns {
		if pos > len(src) {
			return &format.Error{Offset: len(src), Reason: fmt.Sprintf("has only %d of %d fields%s", n, len(l.columns), d.otherDelimiter(src))}
		}
		field, quoted, next, err := l.field(src, pos)
		if err != nil {
			return err
		}
		if i >= 0 {
			if reason := d.value(b, i, field, quoted); reason != "" {
				if d.options.Lenient && d.schema.Fields[i].Type.Nullable {
					b.Column(i).AppendNull() // of a value that does not fit nothing was appended
					pos = next
					continue
				}
				return d.refuse(i, field, pos, reason)
			}
		}
		pos = next
	}
	for pos <= len(src) { // spreadsheets write empty columns beside their data
		surplus, _, next, err := l.field(src, pos)
		if err != nil {
			return err
		}
		if len(trimBlanks(surplus)) > 0 {
			return &format.Error{Offset: pos, Reason: fmt.Sprintf("has too many fields, expected %d", len(l.columns))}
		}
		pos = next
	}
	for _, i := range l.absent {
		b.Column(i).AppendNull()
	}
	return nil
}

// empty tells whether nothing but delimiters stands in a row, as spreadsheets
// write it below and beside their data.
func (l *layout) empty(row []byte) bool {
	for _, c := range row {
		if c != l.delimiter && c != ' ' && c != '"' && c != '\r' && c != '\n' {
			return false
		}
	}
	return true
}

// otherDelimiter says what would cut the row into as many fields as there are columns.
func (d *Decoder) otherDelimiter(row []byte) string {
	for i := range len(Delimiters) {
		s := NewSplitter(Head{Delimiter: Delimiters[i]})
		if _, n, _, err := s.Split(row, -1); err == nil && n == len(d.columns) {
			return fmt.Sprintf(": if they are separated by %q, set delimiter", Delimiters[i:i+1])
		}
	}
	return ""
}
