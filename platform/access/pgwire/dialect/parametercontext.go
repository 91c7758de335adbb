package dialect

import (
	"slices"
	"strconv"
	"strings"
)

// argumentTypes are the types that PostgreSQL infers for the arguments of functions. An empty type is text or unknown.
// SUBSTRING is missing because its untyped argument is a pattern.
var argumentTypes = map[string][]string{
	"ROUND": {"", "INT"}, "TRUNC": {"", "INT"}, "LEFT": {"", "INT"}, "RIGHT": {"", "INT"}, "REPEAT": {"", "INT"},
	"LPAD": {"", "INT"}, "RPAD": {"", "INT"}, "SUBSTR": {"", "INT", "INT"}, "SPLIT_PART": {"", "", "INT"},
	"LAG": {"", "INT"}, "LEAD": {"", "INT"}, "NTILE": {"INT"}, "CHR": {"INT"}, "MAKE_DATE": {"INT", "INT", "INT"},
}

// span is the range of tokens of one expression.
type span struct{ from, to int }

func (t *token) isAny(words ...string) bool { return slices.ContainsFunc(words, t.is) }

// positionType returns the type of parameter i if it is a whole condition, argument, field of a row or branch of a CASE.
// It returns an empty string otherwise.
func (w *writer) positionType(i int) string {
	before, after := &w.tokens[i-1], &w.tokens[i+1]
	switch {
	case before.isAny("(", ",") && after.isAny(")", ","):
		return w.listItemType(i)
	case before.isAny("THEN", "ELSE") && after.isAny("WHEN", "ELSE", "END"), before.is("WHEN") && after.is("THEN"):
		return w.caseItemType(i)
	case after.isAny("=", "<>", "!=") && w.tokens[i+2].isAny("ANY", "SOME", "ALL") && w.tokens[i+3].is("("):
		array := w.operandType(span{i + 4, w.tokens[i+3].match})
		if element, ok := strings.CutPrefix(array, "ARRAY<"); ok {
			return strings.TrimSuffix(strings.TrimSuffix(element, ">"), " NOT NULL")
		}
	case after.kind == atEnd || after.isAny("AND", "OR", ")", "THEN", "ORDER", "GROUP", "LIMIT"):
		if before.isAny("WHERE", "HAVING", "ON", "WHEN", "OR", "NOT") || before.is("(") && after.isAny("AND", "OR") || before.is("AND") && !w.endsBetween(i-1) {
			return "BOOLEAN"
		}
	}
	return ""
}

// endsBetween reports whether the AND at i belongs to a BETWEEN.
func (w *writer) endsBetween(i int) bool {
	at := w.enclosing(i, "BETWEEN", "AND")
	return at >= 0 && w.tokens[at].is("BETWEEN")
}

// enclosing returns the nearest token before i that is one of the words or opens the enclosing parentheses, or -1.
func (s *Statement) enclosing(i int, words ...string) int {
	for at := i - 1; at >= max(0, i-mostListed); at-- {
		switch t := &s.tokens[at]; {
		case t.is("("), t.isAny(words...):
			return at
		case t.isAny(")", "]"):
			at = t.match
		}
	}
	return -1
}

// listItems returns the comma-separated expressions in the parentheses that open at a token.
func (w *writer) listItems(open int) (items []span) {
	end := w.tokens[open].match
	if end-open > mostNear {
		return nil
	}
	for from, at := open+1, open+1; at <= end; at++ {
		if w.tokens[at].is(",") || at == end {
			items, from = append(items, span{from, at}), at+1
		}
		at = max(at, w.tokens[at].match)
	}
	return items
}

// listItemType returns the type of a parameter that is a function argument, or a field in a row comparison.
func (w *writer) listItemType(i int) string {
	open := w.enclosing(i)
	if open < 2 {
		return ""
	}
	position := slices.Index(w.listItems(open), span{i, i + 1})
	if position < 0 {
		return ""
	}
	if known := argumentTypes[w.tokens[open-1].upper]; position < len(known) {
		return known[position]
	}
	operator := open - 1
	if w.tokens[operator].isAny("(", ",") { // (a, b) IN (($1, $2), ...)
		operator = w.enclosing(open) - 1
		if operator < 2 || !w.tokens[operator].is("IN") {
			return ""
		}
		if w.tokens[operator-1].is("NOT") {
			operator--
		}
	} else if !w.tokens[operator].isAny("=", "<>", "!=", "<", "<=", ">", ">=") {
		return ""
	}
	if left := &w.tokens[operator-1]; left.is(")") && left.match >= 0 {
		if fields := w.listItems(left.match); len(fields) > max(1, position) && len(fields) == len(w.listItems(open)) {
			return w.operandType(fields[position])
		}
	}
	return ""
}

// caseItemType returns the type of a parameter that follows WHEN, THEN or ELSE. It does not look into nested CASEs.
func (w *writer) caseItemType(i int) string {
	start := w.enclosing(i, "CASE", "END")
	if start < 0 || !w.tokens[start].is("CASE") {
		return ""
	}
	var results []string
	for from, at := start+1, start+1; at < min(w.end(), start+mostListed) && !w.tokens[at].is("CASE"); at++ {
		if !w.tokens[at].isAny("WHEN", "THEN", "ELSE", "END") {
			at = max(at, w.tokens[at].match)
			continue
		}
		switch {
		case w.tokens[i-1].is("WHEN") && from == at:
			return "BOOLEAN"
		case w.tokens[i-1].is("WHEN"):
			return w.operandType(span{from, at})
		case at == from+1 && (w.tokens[from].kind == parameter || w.tokens[from].is("NULL")):
		case w.tokens[from-1].isAny("THEN", "ELSE"):
			results = append(results, w.operandType(span{from, at}))
		}
		if from = at + 1; w.tokens[at].is("END") {
			if results = slices.Compact(results); len(results) == 1 {
				return results[0]
			}
			break
		}
	}
	return ""
}

// operandType returns the type of a column or a literal number, and an empty string for any other expression.
func (w *writer) operandType(s span) string {
	for s.from+2 < s.to && w.tokens[s.from+1].is(".") {
		s.from += 2
	}
	if s.to != s.from+1 {
		return ""
	}
	t := &w.tokens[s.from]
	if t.kind != number {
		return w.columnType(s.from)
	}
	if _, err := strconv.ParseInt(t.text, 10, 32); err == nil {
		return "INT"
	}
	if _, err := strconv.ParseInt(t.text, 10, 64); err == nil {
		return "BIGINT"
	}
	return "DECIMAL"
}
