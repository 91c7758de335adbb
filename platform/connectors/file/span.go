package file

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// Span is a time unit for partition directories, as in at_day=2026-01-02/.
type Span string

// spans, lists the time units with the layout of their start times.
var spans = []struct {
	name   Span
	layout string
}{{"year", "2006"}, {"month", "2006-01"}, {"day", "2006-01-02"}, {"hour", "2006-01-02-15"}}

// ParseSpan parses an expression such as day(at), and reports whether it is one.
func ParseSpan(text string) (by Span, column string, ok bool) {
	name, rest, found := strings.Cut(text, "(")
	column, closed := strings.CutSuffix(rest, ")")
	return Span(name), column, found && closed
}

// Check returns an error if a column cannot be partitioned by the time unit.
func (s Span) Check(t *schema.Type) error {
	if !slices.ContainsFunc(spans, func(k struct {
		name   Span
		layout string
	}) bool {
		return k.name == s
	}) {
		return fmt.Errorf("unknown time partition %q: expected year, month, day or hour", s)
	}
	if t.Kind != schema.Timestamp && t.Kind != schema.DateTime && (t.Kind != schema.Date32 || s == "hour") {
		return fmt.Errorf("a column of type %s cannot be partitioned by %s", t, s)
	}
	return nil
}

const secondsPerDay = 24 * 60 * 60

// append writes the span of a value, in UTC.
func (s Span) append(dst []byte, c *frame.Column, row int) []byte {
	at := time.UnixMicro(c.IntAt(row))
	if c.Type.Kind == schema.Date32 {
		at = time.Unix(c.IntAt(row)*secondsPerDay, 0)
	}
	for _, k := range spans {
		if k.name == s {
			return at.UTC().AppendFormat(dst, k.layout)
		}
	}
	return dst
}
