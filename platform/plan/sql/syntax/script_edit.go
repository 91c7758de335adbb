package syntax

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/budget"
)

// Edited returns the script of a changed text, and leaves s unchanged.
//
// If the text appends statements to s, or to a script that s has extended, only the appended part is parsed. Any other change
// moves the spans of later statements or alters their trees, so the whole text is parsed.
func (s *Script) Edited(text string) *Script {
	if text == s.Text {
		return s
	}
	for base := s; base != nil; base = base.base {
		if out := base.extended(text, s.meter); out != nil {
			return out
		}
	}
	return (&Script{Text: text, Start: s.Start, meter: s.meter, excerpt: s.excerpt}).parse()
}

// extended returns the script of a text that appends statements or comments to s. It returns nil if the trees of s do not apply
// to that text.
func (s *Script) extended(text string, meter *budget.Meter) *Script {
	rest, appends := strings.CutPrefix(text, s.Text)
	separated := strings.HasPrefix(rest, "\n") || strings.HasPrefix(rest, ";")
	if !appends || !separated || len(s.Errors) > 0 || s.unterminated || len(text) > MaxTextBytes {
		return nil
	}
	out := *s
	out.Text, out.base, out.meter = text, s, meter
	out.allTokens-- // the end marker
	out.lexRest()
	if first := &out.tokens[0]; first.kind != atEnd && !first.is(";") {
		return nil
	}
	isPostgreSQL := s.Parsed != nil && s.base == nil // declarations do not apply to that dialect's parser
	if !isPostgreSQL && declaresSyntax(out.tokens) || !out.copyState() {
		return nil
	}
	return out.parseTokens()
}

// declaresSyntax reports whether tokens declare an aggregate function or a catalog, which change the trees of earlier statements.
func declaresSyntax(tokens []token) bool {
	for i := 1; i < len(tokens); i++ {
		if tokens[i-1].is("DECLARE") && (tokens[i].is("AGGREGATE") || tokens[i].is("CATALOG")) {
			return true
		}
	}
	return false
}

// copyState replaces everything that the parser changes by a copy. That includes the CREATE CATALOG statements, which list the
// tables that later statements reference. It returns false if one of them is nested in another statement.
func (s *Script) copyState() bool {
	state := &s.state
	state.aggregates, state.catalogs, state.optionLists = maps.Clone(state.aggregates), maps.Clone(state.catalogs), maps.Clone(state.optionLists)
	state.databases.declared, state.databases.owners = maps.Clone(state.databases.declared), maps.Clone(state.databases.owners)
	state.tableNames, s.Statements = slices.Clip(state.tableNames), slices.Clone(s.Statements)
	copied := 0
	for i, statement := range s.Statements {
		if c, ok := statement.(*Catalog); ok && state.catalogs[c.Name.Text] == c {
			own := *c
			own.Tables = slices.Clip(c.Tables)
			s.Statements[i], state.catalogs[c.Name.Text] = &own, &own
			copied++
		}
	}
	return copied == len(state.catalogs)
}
