package sqltype

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// physicalType matches a quoted string, or the start of a type in the notation of pipeline files with the word before it.
// "Syntax for type" counts as one word, because it introduces a PostgreSQL type.
var physicalType = lazyregexp.New(`"(?:[^"\\]|\\.)*"|(syntax for type |\w+ )?\b(?:(?:list|map|struct)<|decimal\(\d+,\d+\)\??|` +
	`(?:bool|int8|int16|int32|int64|float32|float64|utf8|binary|date32|datetime|timestamp|time)\b\??)`)

// introducesType lists the words after which a name is a type, and not a column or an ordinary word.
var introducesType = []string{"type ", "expected ", "want "}

// InSQLTerms rewrites the types in an error message of a connector or an operator, such as int32?, to SQL's names.
func InSQLTerms(message string) string {
	var out strings.Builder
	for {
		m := physicalType.FindStringSubmatchIndex(message)
		if m == nil {
			return out.String() + message
		}
		from, to, word := max(m[0], m[3]), m[1], ""
		if m[2] >= 0 {
			word = message[m[2]:m[3]]
		}
		if message[to-1] == '<' {
			to = endOfNestedType(message, to)
		}
		name := message[from:to]
		certain := strings.ContainsAny(name, "<(") || strings.HasSuffix(name, "?") && word != "mean " ||
			slices.Contains(introducesType, word) && (word == "type " || strings.ContainsAny(name, "123468"))
		if t, ok := parsePhysical(name); ok && certain {
			name = t.Plain()
		}
		out.WriteString(message[:from] + name)
		message = message[to:]
	}
}

// endOfNestedType returns the index after the bracket that closes the one before start, and after any question mark.
func endOfNestedType(s string, start int) int {
	for i, depth := start, 1; i < len(s); i++ {
		switch s[i] {
		case '<':
			depth++
		case '>':
			if depth--; depth == 0 {
				return len(s) - len(strings.TrimPrefix(s[i+1:], "?"))
			}
		}
	}
	return start
}

func parsePhysical(name string) (Type, bool) {
	s, err := schema.Parse("x:" + name)
	if err != nil || s.Len() != 1 {
		return Type{}, false
	}
	t, err := FromColumn(s.Fields[0].Type)
	return t, err == nil
}

// NameOf returns the SQL name of a column type for an error message, without NOT NULL. Use it for errors of a running job,
// and next to the type names of other systems, which InSQLTerms would mistake for Weir's.
func NameOf(column schema.Type) string {
	t, err := FromColumn(column)
	if err != nil {
		return strings.ReplaceAll(column.String(), "?", "")
	}
	return strings.ReplaceAll(t.String(), " NOT NULL", "")
}
