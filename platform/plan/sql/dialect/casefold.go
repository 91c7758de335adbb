package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// foldCase converts ASCII letters to lowercase, as PostgreSQL does with an unquoted name.
func foldCase(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

// occurrence is a name in a tree, with the name before its dot or nil.
type occurrence struct{ name, qualifier *syntax.Name }

// foldAliases makes unquoted aliases, CTE names and the references to them lowercase, wherever that can change what a name
// refers to. A word that is spelled exactly like a stored table or column keeps its case, because clients can query such
// objects without quotes.
func (s *Statement) foldAliases(tree syntax.Statement, session *SessionValues) {
	var all []occurrence
	aliases, tables, queries := map[string][]occurrence{}, map[string]bool{}, 0
	syntax.Visitor{
		Query: func(q *syntax.Query) {
			if queries++; plainSelect(q) == nil {
				queries++
			}
		},
		Name: func(n, qualifier *syntax.Name, role syntax.Role) {
			if all = append(all, occurrence{n, qualifier}); role == syntax.ColumnAlias || role == syntax.TableAlias {
				lower := foldCase(n.Text)
				aliases[lower], tables[lower] = nil, tables[lower] || role == syntax.TableAlias
			}
		},
	}.Walk(tree)
	if len(aliases) == 0 {
		return
	}
	// A keyword counts as a spelling of the alias, as in extract(day FROM ts) AS Day.
	names := map[int]bool{}
	for _, o := range all {
		names[o.name.From] = true
	}
	for i, t := range s.tokens() {
		if t.Keyword != "" && t.IsName && !s.token(i+1).Is("(") && !names[t.From] {
			all = append(all, occurrence{name: &syntax.Name{Span: t.Span, Text: t.Text}})
		}
	}
	for _, o := range all {
		lower := foldCase(o.name.Text)
		if uses, ok := aliases[lower]; ok {
			aliases[lower] = append(uses, o)
		}
	}
	for lower, uses := range aliases {
		if len(uses) == 1 && queries == 1 {
			continue
		}
		uses = slices.DeleteFunc(uses, func(o occurrence) bool {
			rowField := o.qualifier != nil && !tables[foldCase(o.qualifier.Text)]
			return rowField || quoted(o.name) && o.name.Text != lower
		})
		varies := slices.ContainsFunc(uses, func(o occurrence) bool { return o.name.Text != uses[0].name.Text })
		for _, o := range uses {
			if o.name.Text != lower && (varies || session.Stored(lower)) && !session.Stored(o.name.Text) {
				o.name.Text = lower
			}
		}
	}
}
