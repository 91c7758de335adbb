package syntax

import (
	"errors"
	"slices"
	"strings"
)

// replacement replaces a part of a text.
type replacement struct {
	Span
	text string
}

func replaced(text string, replacements []replacement) string {
	slices.SortFunc(replacements, func(a, b replacement) int { return a.From - b.From })
	var out strings.Builder
	copied := 0
	for _, r := range slices.Compact(replacements) {
		out.WriteString(text[copied:r.From] + r.text)
		copied = r.To
	}
	return out.String() + text[copied:]
}

// WithRenamedTables returns the text of the script in which queries and INSERT statements refer to tables by their new names.
// renames contains the new names by the old ones. An old name that qualifies columns becomes an alias. It returns an error if
// a new name would refer to a common table expression, or to a table for which isLocal is true.
func (s *Script) WithRenamedTables(renames map[string]string, isLocal func(string) bool) (string, error) {
	var replacements []replacement
	for _, statement := range s.Statements {
		var embedded Span
		qualifiers := map[string]bool{}
		inspect(statement, func(node any) {
			switch n := node.(type) {
			case Query:
				if n.Embedded != nil {
					embedded = n.Span
				}
			case Column:
				qualifiers[n.Parts[0].Text] = qualifiers[n.Parts[0].Text] || len(n.Parts) > 1
			case Star:
				for _, part := range n.Table {
					qualifiers[part.Text] = true
				}
			case Insert:
				if name := n.Into[len(n.Into)-1]; renames[name.Text] != "" {
					replacements = append(replacements, replacement{name.Span, quotedName(Name{Text: renames[name.Text]})})
				}
			}
		})
		for _, t := range scannedTables(statement) {
			name, quote := t.Parts[len(t.Parts)-1], grammars[Flink].quote // the names of persistent tables contain no quotes
			if renames[name.Text] == "" {
				continue
			}
			if embedded.From <= name.From && name.From < embedded.To {
				quote = grammars[PostgreSQL].quote
			}
			replacements = append(replacements, replacement{name.Span, quote + renames[name.Text] + quote})
			if t.As == nil && qualifiers[name.Text] {
				replacements = append(replacements, replacement{Span{t.To, t.To}, " AS " + quote + name.Text + quote})
			}
		}
	}
	text := replaced(s.Text, replacements)
	scans := func(statements []Statement) (n int) {
		for _, statement := range statements {
			n += len(scannedTables(statement))
		}
		return n
	}
	captured := slices.ContainsFunc(replacements, func(r replacement) bool { return isLocal(strings.Trim(r.text, "`\"")) })
	if captured || len(replacements) > 0 && scans(s.Edited(text).Statements) != scans(s.Statements) {
		return "", errors.New("it already uses the new name for one of its own tables")
	}
	return text, nil
}
