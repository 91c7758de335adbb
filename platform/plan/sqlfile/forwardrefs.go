package sqlfile

import "github.com/weirstream/weir/platform/plan/sql/syntax"

// foresee records the statements that create tables and views. They can follow their uses, as the appended definitions
// of persistent tables do.
func (r *reader) foresee(statements []syntax.Statement) {
	r.ahead, r.firstUses = map[string][]syntax.Statement{}, map[syntax.Statement]syntax.Node{}
	for _, s := range statements {
		if name := makes(s); name != "" {
			r.ahead[name] = append(r.ahead[name], s)
		}
	}
}

// makes returns the name of the table or non-materialized view that a statement creates.
func makes(s syntax.Statement) string {
	switch s := s.(type) {
	case *syntax.CreateTable:
		return last(s.Name)
	case *syntax.CreateView:
		if !s.Materialized {
			return last(s.Name)
		}
	}
	return ""
}

// next processes a statement, after any later statements that create what it uses.
func (r *reader) next(s syntax.Statement) {
	if name := makes(s); name != "" {
		left := r.ahead[name]
		if len(left) == 0 || left[0] != s {
			return // it was processed early
		}
		if r.ahead[name] = left[1:]; len(left) == 1 {
			delete(r.ahead, name)
		}
	}
	if len(r.ahead) > 0 {
		for _, name := range syntax.Reads(s) {
			if left := r.ahead[name]; len(left) > 0 && r.tables[name] == nil && r.views[name] == nil {
				r.firstUses[left[0]] = r.userPosition(s)
				r.next(left[0])
			}
		}
	}
	r.statement(s)
}

// userPosition returns a statement, or its first use if that precedes it. An appended definition is not in the user's file.
func (r *reader) userPosition(s syntax.Statement) syntax.Node {
	if use := r.firstUses[s]; use != nil {
		return use
	}
	return s
}
