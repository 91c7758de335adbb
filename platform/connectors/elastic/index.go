package elastic

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// pattern is an index name that can contain column values: logs-{country}-{ts:yyyy.MM.dd}.
type pattern struct {
	text  string
	parts []part
}

type part struct {
	text   string // the literal text before the column
	column int    // -1 if there is none
	name   string
	layout string // of a time
}

const (
	// forbidden lists the characters that an index name must not contain.
	forbidden = ` \/*?"<>|,#:`
	// maxIndexName is the length limit of an index name in bytes.
	maxIndexName = 255
)

// letters converts date pattern letters to a time.Format layout.
var letters = strings.NewReplacer("yyyy", "2006", "yy", "06", "MM", "01", "dd", "02", "HH", "15")

// parsePattern parses an index name for rows of a schema.
func parsePattern(text string, rows *schema.Schema) (*pattern, error) {
	p := &pattern{text: text}
	for rest := text; rest != ""; {
		before, in, open := strings.Cut(rest, "{")
		if strings.ToLower(before) != before || strings.ContainsAny(before, forbidden+"}") {
			return nil, fmt.Errorf("invalid text %q in the index name: use lowercase letters, digits, hyphens, underscores and dots", before)
		}
		if !open {
			p.parts = append(p.parts, part{text: before, column: -1})
			break
		}
		name, after, closed := strings.Cut(in, "}")
		if !closed {
			return nil, fmt.Errorf("missing closing brace (}) in %s", text)
		}
		at := part{text: before, name: name}
		if i := strings.LastIndexAny(name, ":|"); i >= 0 {
			at.name = name[:i]
			if at.layout = letters.Replace(name[i+1:]); strings.Trim(at.layout, "0123456789-_.") != "" || at.layout == "" {
				return nil, fmt.Errorf("invalid date format %q: use yyyy, MM, dd and HH, separated by -, _ or a dot", name[i+1:])
			}
		}
		if err := at.find(rows); err != nil {
			return nil, err
		}
		p.parts, rest = append(p.parts, at), after
	}
	if text == "" || strings.ContainsAny(text[:1], "-_+") {
		return nil, errors.New("an index name must start with a letter or a digit")
	}
	return p, nil
}

func (p *part) find(rows *schema.Schema) error {
	p.column = rows.Index(p.name)
	if p.column < 0 {
		return fmt.Errorf("column %q not found", p.name)
	}
	kind := rows.Fields[p.column].Type.Kind
	timed := kind == schema.Timestamp || kind == schema.DateTime || kind == schema.Date32
	switch {
	case kind.Nested() || kind == schema.Binary || kind == schema.Time || kind == schema.Float32 || kind == schema.Float64:
		return fmt.Errorf("column %s cannot be part of an index name: expected a string, an integer, a decimal, a date or a timestamp", p.name)
	case timed && p.layout == "":
		return fmt.Errorf("column %s requires a date format, such as {%s:yyyy.MM.dd}", p.name, p.name)
	case !timed && p.layout != "":
		return fmt.Errorf("column %s is not a date or timestamp: use {%s} without a format", p.name, p.name)
	}
	return nil
}

// fixed reports whether all rows go to one index.
func (p *pattern) fixed() bool {
	return !slices.ContainsFunc(p.parts, func(p part) bool { return p.column >= 0 })
}

// timed reports whether index names differ only in times.
func (p *pattern) timed() bool {
	return !slices.ContainsFunc(p.parts, func(p part) bool { return p.column >= 0 && p.layout == "" })
}

// within reports whether a row's key determines its index.
func (p *pattern) within(key []string) bool {
	return !slices.ContainsFunc(p.parts, func(p part) bool { return p.column >= 0 && !slices.Contains(key, p.name) })
}

// append writes the name of a row's index.
func (p *pattern) append(dst []byte, columns []frame.Column, row int) ([]byte, error) {
	for i := range p.parts {
		at := &p.parts[i]
		dst = append(dst, at.text...)
		if at.column < 0 {
			continue
		}
		c := &columns[at.column]
		if c.Null(row) {
			return dst, fmt.Errorf("column %s is NULL, but the index name depends on it", at.name)
		}
		from := len(dst)
		switch {
		case at.layout == "":
			dst = appendLower(scalar.AppendText(dst, c, row), from)
		case c.Type.Kind == schema.Date32:
			dst = time.Unix(c.IntAt(row)*24*60*60, 0).UTC().AppendFormat(dst, at.layout)
		default:
			dst = time.UnixMicro(c.IntAt(row)).UTC().AppendFormat(dst, at.layout)
		}
	}
	return dst, nil
}

// validateIndexName checks a name that was derived from a row. The server rejects an entire request for some invalid
// names, and interprets others as expressions.
func validateIndexName(name []byte) error {
	switch {
	case len(name) == 0 || len(name) > maxIndexName:
		return fmt.Errorf("the index name is %d bytes long, but the length must be between 1 and %d", len(name), maxIndexName)
	case bytes.ContainsAny(name, forbidden):
		return fmt.Errorf("invalid index name %q: it must not contain a space or any of %s", name, forbidden[1:])
	case bytes.ContainsAny(name[:1], "-_+") || string(name) == "." || string(name) == "..":
		return fmt.Errorf("invalid index name %q: it must not start with -, _ or +, and must not be '.' or '..'", name)
	}
	return nil
}

// appendLower converts dst[from:] to lowercase, as index names require.
func appendLower(dst []byte, from int) []byte {
	for i, c := range dst[from:] {
		if c >= 0x80 {
			return append(dst[:from], bytes.ToLower(dst[from:])...)
		}
		if c >= 'A' && c <= 'Z' {
			dst[from+i] = c + 'a' - 'A'
		}
	}
	return dst
}
