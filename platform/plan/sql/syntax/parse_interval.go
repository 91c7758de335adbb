package syntax

import (
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// countAndUnit matches the string of INTERVAL '1 hour', which is PostgreSQL's spelling of INTERVAL '1' HOUR.
var countAndUnit = lazyregexp.New(`(?i)^\s*([+-]?\d+)\s*(year|month|week|day|hour|minute|min|second|sec|millisecond)s?\s*$`)

var unitAbbreviations = map[string]string{"MIN": "MINUTE", "SEC": "SECOND"}

// inlineUnit splits an interval's string that contains its unit. The unit is empty if the string has no letters.
func inlineUnit(t *token) (count, unit string) {
	if t.kind != text || !strings.ContainsAny(strings.ToLower(t.text), "abcdefghijklmnopqrstuvwxyz") {
		return t.text, ""
	}
	m := countAndUnit.FindStringSubmatch(t.text)
	if m == nil {
		panic(&Error{Span: t.Span, Message: "invalid interval '" + clip(t.text) + "'",
			Hint: "use an integer and one unit, such as INTERVAL '90 minutes' or INTERVAL '90' MINUTE"})
	}
	unit = strings.ToUpper(m[2])
	if full, ok := unitAbbreviations[unit]; ok {
		unit = full
	}
	return m[1], unit
}

// AsInterval converts a string literal such as '5 minutes' to an interval. It returns other expressions unchanged.
func AsInterval(e Expr) Expr {
	if l, ok := e.(*Literal); ok && l.Kind == "TEXT" {
		if interval := intervalTerms(l.Span, l.Text); interval != nil {
			return interval
		}
	}
	return e
}
