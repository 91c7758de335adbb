package csv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/format"
)

// MaxFields is the maximum number of fields in a row.
const MaxFields = 4096

// Delimiters lists the delimiters that are detected, most common first.
const Delimiters = ",;\t|"

// Head is a parsed header row.
type Head struct {
	Names     []string
	Delimiter byte
	// Blanks is set if each delimiter is followed by a space that is not part of a field.
	Blanks bool
	// Found is set if the delimiter was detected from the header instead of configured.
	Found bool

	declared *schema.Schema // see Declared
}

// ReadHead parses a header row. Unless the options set the delimiter, it chooses the one that
// matches the columns or, without columns, yields the most names. Ties go to the comma.
func ReadHead(row []byte, s *schema.Schema, o format.Options) (Head, error) {
	delimiters := o.Delimiter
	if delimiters == "" {
		delimiters = Delimiters
	} else if c, err := CheckDelimiter(delimiters); err == nil {
		delimiters = string([]byte{c}) // a tab can be given by name
	}
	var best Head
	var failed error
	most, declared := -1, Declared(s, o)
	for i := range len(delimiters) {
		h := Head{Delimiter: delimiters[i], Found: o.DelimiterFound || o.Delimiter == "", declared: declared}
		if err := h.read(row); err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		score := len(h.Names)
		if s != nil {
			score = 2 * h.named(s)
			if len(h.Names) == declared.Len() {
				score++
			}
		}
		if score > most {
			best, most = h, score
		}
		if s == nil && i == 0 && score > 1 {
			break // names with a semicolon in them are rarer than files with commas
		}
	}
	if most < 0 {
		return Head{}, failed
	}
	return best, nil
}

// Text formats the names for HeaderField, in the form that ReadHead parses.
func (h *Head) Text() string {
	var b []byte
	for i, name := range h.Names {
		if i > 0 {
			if b = append(b, h.Delimiter); h.Blanks {
				b = append(b, ' ')
			}
		}
		name = strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == '\r' || r == '\n' }), " ")
		if name == "" || name != strings.TrimSpace(name) || strings.IndexByte(name, h.Delimiter) >= 0 || strings.IndexByte(name, '"') >= 0 {
			name = `"` + strings.ReplaceAll(name, `"`, `""`) + `"` // NATS would trim leading and trailing spaces
		}
		b = append(b, name...)
	}
	return string(b)
}

func (h *Head) read(row []byte) error {
	row = trimEnd(row)
	h.Blanks = blankBehind(row, h.Delimiter)
	f := fields{delimiter: h.Delimiter, blanks: h.Blanks}
	for pos := 0; pos <= len(row); {
		field, _, next, err := f.field(row, pos)
		if err != nil {
			return err
		}
		if h.Names = append(h.Names, string(field)); len(h.Names) > MaxFields {
			return fmt.Errorf("the header has more than %d fields", MaxFields)
		}
		pos = next
	}
	return nil
}

// blankBehind reports whether a space follows every delimiter in a header.
func blankBehind(row []byte, delimiter byte) bool {
	seen := false
	for i, c := range row {
		if c != delimiter {
			continue
		}
		if i+1 == len(row) || row[i+1] != ' ' {
			return false
		}
		seen = true
	}
	return seen
}

// named counts the declared columns that a header names.
func (h *Head) named(s *schema.Schema) int {
	columns, err := h.match(h.declaredOr(s))
	if err != nil {
		return 1 // twice
	}
	n := 0
	for _, c := range columns {
		if c >= 0 {
			n++
		}
	}
	return n
}

// Check rejects a header that lacks a required column.
func (h *Head) Check(s *schema.Schema) error {
	columns, err := h.Columns(s)
	if err != nil {
		return err
	}
	if h.named(s) == 0 {
		return fmt.Errorf("the header contains none of the columns %s; its fields are %s", strings.Join(h.declaredOr(s).Names(), ", "), strings.Join(h.Names, ", "))
	}
	if names := missing(s, columns); len(names) > 0 {
		return fmt.Errorf("column %q is not nullable, but it is missing from the header; the header's fields are %s", names[0], strings.Join(h.Names, ", "))
	}
	return nil
}

// maxUnusedFields is the number of fields that Misnamed returns.
const maxUnusedFields = 10

// Misnamed returns a column of s that no field matches and some fields that match no declared column, if there are both.
func (h *Head) Misnamed(s *schema.Schema) (column string, unused []string) {
	read, err := h.Columns(s)
	declared, declaredErr := h.match(h.declaredOr(s))
	if err != nil || declaredErr != nil {
		return "", nil
	}
	for i, c := range declared {
		if c < 0 && h.Names[i] != "" && len(unused) < maxUnusedFields {
			unused = append(unused, h.Names[i])
		}
	}
	for c := range s.Fields {
		if len(unused) > 0 && !slices.Contains(read, c) {
			return s.Fields[c].Name, unused
		}
	}
	return "", nil
}

// Fits reports whether Check succeeds.
func (h *Head) Fits(s *schema.Schema) bool { return h.Check(s) == nil }

// IsHeader reports whether most fields of a row are column names, even if required columns are
// missing.
func (h *Head) IsHeader(s *schema.Schema) bool { return 2*h.named(s) > len(h.Names) }

// Evidence returns the number of columns that a row names, and whether that is too many for a title or a row of data.
func (h *Head) Evidence(s *schema.Schema) (named int, convincing bool) {
	named = h.named(s)
	return named, 2*named > h.declaredOr(s).Len() || named > 1 && h.IsHeader(s)
}

// inOrder reports whether the fields can be matched to the declared columns by position: their numbers are equal, and no
// field has the name of another column.
func (h *Head) inOrder(s *schema.Schema) bool {
	declared := h.declaredOr(s)
	columns, err := h.match(declared)
	if err != nil || len(columns) != declared.Len() {
		return false
	}
	for i, c := range columns {
		if c >= 0 && c != i {
			return false
		}
	}
	return true
}

// match returns the column of each field, or -1. An exact match takes precedence over a name that
// differs in case, spaces or dashes.
func (h *Head) match(s *schema.Schema) ([]int, error) {
	columns := make([]int, len(h.Names))
	field := make([]int, s.Len()) // of each column, from 1
	for i, name := range h.Names {
		columns[i] = s.Index(name)
		if c := columns[i]; c >= 0 {
			if field[c] > 0 {
				return nil, fmt.Errorf("the header contains column %q twice; rename one of the two fields", name)
			}
			field[c] = i + 1
		}
	}
	alike := make(map[string]int, s.Len())
	for c := range s.Fields {
		if field[c] > 0 {
			continue
		}
		name := Fold(s.Fields[c].Name)
		if _, twice := alike[name]; twice {
			c = -1 // it could be either
		}
		alike[name] = c
	}
	for i, name := range h.Names {
		c, ok := alike[Fold(name)]
		if columns[i] >= 0 || !ok || c < 0 {
			continue
		}
		if field[c] > 0 {
			return nil, fmt.Errorf("header fields %q and %q both match column %q: rename one of the fields", h.Names[field[c]-1], name, s.Fields[c].Name)
		}
		columns[i], field[c] = c, i+1
	}
	for i, name := range h.Names[:min(len(h.Names), s.Len())] {
		if columns[i] < 0 && field[i] == 0 && NamesPeriodOf(name, s.Fields[i].Name) {
			columns[i] = i
		}
	}
	return columns, nil
}

// period matches a year, a month or a day.
var period = lazyregexp.New(`^(19|20)\d\d(-?\d\d){0,2}$`)

// IsPeriod reports whether a field looks like a heading of a pivot table, such as 2023 or 2023-01.
func IsPeriod(field string) bool { return period.MatchString(field) }

// NamesPeriodOf reports whether a field such as 2023 is the heading of a column such as sales_2023.
func NamesPeriodOf(field, column string) bool {
	return IsPeriod(field) && strings.Contains(Fold(column), Fold(field))
}

// Fold normalizes a name, so that "First  Name " and first_name are equal.
func Fold(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return unicode.IsSpace(r) || r == '_' || r == '-' })
	return strings.Join(words, "_")
}

// missing lists the non-nullable columns that no field fills.
func missing(s *schema.Schema, columns []int) []string {
	filled := make([]bool, s.Len())
	for _, c := range columns {
		if c >= 0 {
			filled[c] = true
		}
	}
	var names []string
	for c, ok := range filled {
		if !ok && !s.Fields[c].Type.Nullable {
			names = append(names, s.Fields[c].Name)
		}
	}
	return names
}
