package sqlfile

import "github.com/weirstream/weir/platform/plan/sql/syntax"

// foresee notes which statements make tables and views. They may stand behind those that
// use them: so do definitions that a text was completed with.
func (r *reader) foresee(statements []syntax.Statement) {
	r.ahead = map[string][]syntax.Statement{}
	for _, s := range statements {
		if name := makes(s); name != "" {
			r.ahead[name] = append(r.ahead[name], s)
		}
	}
}

// makes is the name of the table or the view that a statement makes, if its result is not kept.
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

// next comes to a statement, and before that to what it uses and only later ones make.
func (r *reader) next(s syntax.Statement) {
	if name := makes(s); name != "" {
		left := r.ahead[name]
		if len(left) == 0 || left[0] != s {
			return // it was needed before
		}
		if r.ahead[name] = left[1:]; len(left) == 1 {
			delete(r.ahead, name)
		}
	}
	if len(r.ahead) > 0 {
		for _, name := range syntax.Reads(s) {
			if left := r.ahead[name]; len(left) > 0 && r.tables[name] == nil && r.views[name] == nil {
				r.next(left[0])
			}
		}
	}
	r.statement(s)
}
