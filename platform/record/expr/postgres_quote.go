package expr

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// KeywordCategory is a group of keywords, as pg_get_keywords reports it.
type KeywordCategory struct {
	Code, Description string
	Words             []string
}

// PostgresKeywords are the keywords that quote_ident quotes. Do not modify them.
var PostgresKeywords = []KeywordCategory{
	{"R", "reserved", strings.Fields(`all analyse analyze and any array as asc asymmetric both case cast check collate column constraint create
		current_catalog current_date current_role current_time current_timestamp current_user default deferrable desc distinct do else end except false
		fetch for foreign from grant group having in initially intersect into lateral leading limit localtime localtimestamp not null offset on only or order
		placing primary references returning select session_user some symmetric table then to trailing true union unique user using variadic when where window with`)},
	{"T", "reserved (can be function or type name)", strings.Fields(`authorization binary collation concurrently cross current_schema freeze full ilike
		inner is isnull join left like natural notnull outer overlaps right similar tablesample verbose`)},
	{"C", "unreserved (cannot be function or type name)", strings.Fields(`between bigint bit boolean char character coalesce dec decimal exists extract
		float greatest grouping inout int integer interval least national nchar none normalize nullif numeric out overlay position precision real row setof
		smallint substring time timestamp treat trim values varchar xmlattributes xmlconcat xmlelement xmlexists xmlforest xmlnamespaces xmlparse xmlpi
		xmlroot xmlserialize xmltable`)},
}

// PostgresIdentifier returns a name with the quotes that PostgreSQL requires for it, like quote_ident.
func PostgresIdentifier(s string) string {
	if plainIdentifier.MatchString(s) && !slices.ContainsFunc(PostgresKeywords, func(c KeywordCategory) bool { return slices.Contains(c.Words, s) }) {
		return s
	}
	return `"` + strings.ReplaceAll(s, `"`, `""`) + `"`
}

func pgQuoteLiteral(s string) string {
	if s = "'" + strings.ReplaceAll(s, "'", "''") + "'"; strings.Contains(s, `\`) {
		return "E" + strings.ReplaceAll(s, `\`, `\\`)
	}
	return s
}

// bindPrinted binds a function of a string and of values that it prints. A boolean prints differently from its cast.
func bindPrinted(p *pgBinder, a []*Node) *Node {
	a[0] = p.as(a[0], text)
	for i, n := range a {
		if n.Type.Kind != sqltype.Boolean {
			a[i] = p.cast(n, text)
		}
	}
	return p.node(text, a...)
}

var formatSpecifier = lazyregexp.New(`^(?:%|(?:([1-9]\d{0,3})\$)?([sIL]))`)

// pgFormat is format, without widths.
func pgFormat(c *pgCall, a []Constant) (Constant, error) {
	var out strings.Builder
	for rest, at := a[0].Text, 0; out.Len() <= MaxTextBytes; {
		literal, after, found := strings.Cut(rest, "%")
		if out.WriteString(literal); !found {
			return Constant{Text: out.String(), Null: a[0].Null}, nil
		}
		m := formatSpecifier.FindStringSubmatch(after)
		if m == nil {
			return Constant{}, fmt.Errorf("the format %q is not supported; use %%s, %%I, %%L and %%%%, without a width", clipped(a[0].Text))
		}
		if rest = after[len(m[0]):]; m[0] == "%" {
			out.WriteByte('%')
			continue
		}
		if at++; m[1] != "" {
			at, _ = strconv.Atoi(m[1]) // the pattern matches only digits
		}
		switch kind := m[2]; {
		case at >= len(a):
			return Constant{}, errors.New("too few arguments for format()")
		case a[at].Null && kind == "I":
			return Constant{}, errors.New("null values cannot be formatted as an SQL identifier")
		case a[at].Null && kind == "L":
			out.WriteString("NULL")
		case a[at].Null:
		case kind == "I":
			out.WriteString(PostgresIdentifier(pgText(c.arg(at), &a[at], c.zone)))
		case kind == "L":
			out.WriteString(pgQuoteLiteral(pgText(c.arg(at), &a[at], c.zone)))
		default:
			out.WriteString(pgText(c.arg(at), &a[at], c.zone))
		}
	}
	return Constant{}, errTextLength
}
