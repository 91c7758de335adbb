package dialect

import (
	"slices"
	"strings"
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

// foldAliases returns a copy of the statement in which unquoted aliases, CTE names and the references to them are
// lowercase, wherever that can change what a name refers to. A word that is spelled exactly like a stored table or
// column keeps its case, because clients can query such objects without quotes.
func (s *Statement) foldAliases(w *SessionValues) *Statement {
	defined := s.aliases()
	uses := map[string][]int{}
	selects := 0
	for i := range s.end() {
		name, ok := s.tokens[i].name()
		if ok && (defined[i] != NoName || !s.tokens[i+1].is("(")) {
			name = foldCase(name)
			uses[name] = append(uses[name], i)
		}
		if s.startsQuery(i) {
			selects++
		}
	}
	tables := map[string]bool{}
	for i, role := range defined {
		if role == TableName {
			tables[foldCase(s.tokens[i].text)] = true
		}
	}
	out := *s
	out.tokens = slices.Clone(s.tokens)
	for lower, at := range uses {
		if len(at) == 1 && selects == 1 || !slices.ContainsFunc(at, func(i int) bool { return defined[i] != NoName }) {
			continue
		}
		at = slices.DeleteFunc(at, func(i int) bool {
			t := &s.tokens[i]
			rowField := i > 1 && s.tokens[i-1].is(".") && !tables[foldCase(s.tokens[i-2].text)]
			return rowField || t.kind == quoted && t.text != lower
		})
		varies := slices.ContainsFunc(at, func(i int) bool { return s.tokens[i].text != s.tokens[at[0]].text })
		for _, i := range at {
			if t := &out.tokens[i]; t.text != lower && (varies || w.Stored(lower)) && !w.Stored(t.text) {
				t.text = lower
			}
		}
	}
	return &out
}

// aliases returns, for each token, the role of the alias, CTE name or window name that the token defines.
func (s *Statement) aliases() []Role {
	roles := make([]Role, len(s.tokens))
	table := func(i int) { // name [(columns)]
		if _, ok := s.tokens[i].name(); !ok || clause[s.tokens[i].upper] {
			return
		}
		roles[i] = TableName
		for column := i + 2; column < min(s.tokens[i+1].match, s.end()); column += 2 {
			roles[column] = ColumnName
		}
	}
	for i := range s.end() {
		switch t, as := &s.tokens[i], s.afterBrackets(i+1); {
		case t.is("SELECT"):
			for _, it := range s.items(i) {
				if it.as != "" {
					roles[s.afterWord(it.to, "AS")] = ColumnName
				}
			}
		case t.is("FROM"), t.is("JOIN"), t.is("ON"), t.is("USING"):
			sources := s.sources(i+1, queries)
			if t.is("ON") || t.is("USING") { // only a comma can introduce another table
				sources = slices.DeleteFunc(sources, func(at int) bool { return !s.tokens[at-1].is(",") })
			}
			for _, at := range sources {
				table(s.aliasOf(at))
				for ; s.tokens[at].is("(") && !s.startsQuery(at+1); at++ { // a parenthesized join
					table(s.aliasOf(at + 1))
				}
			}
		case s.tokens[as].is("AS") && s.tokens[as+1].is("("):
			table(i)
		}
	}
	return roles
}

// aliasOf returns the position at which the FROM item that starts at a token has its alias, if it has one.
func (s *Statement) aliasOf(i int) int {
	if i = s.afterWord(i, "LATERAL"); !s.tokens[i].is("(") {
		for i++; s.tokens[i].is("."); {
			i += 2
		}
	}
	return s.afterWord(s.afterWord(s.afterWord(s.afterBrackets(i), "WITH"), "ORDINALITY"), "AS")
}

// afterWord skips an optional keyword.
func (s *Statement) afterWord(i int, keyword string) int {
	if s.tokens[i].is(keyword) {
		return i + 1
	}
	return i
}

// afterBrackets skips an optional pair of brackets with its contents.
func (s *Statement) afterBrackets(i int) int { return min(max(i, s.tokens[i].match+1), s.end()) }
