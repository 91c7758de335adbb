package sqlfile

import (
	"cmp"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// noteLines assigns a statement's line to the operators and sources that have none yet.
func (r *reader) noteLines(statement syntax.Node) {
	f, line := r.script.File, r.pos(statement.At()).Line
	for i := range f.Operators {
		f.Operators[i].Line = cmp.Or(f.Operators[i].Line, line)
	}
	for i := range f.Sources {
		s := &f.Sources[i]
		if t := cmp.Or(r.tables[s.Name.Value], r.tables[strings.ReplaceAll(s.Name.Value, "~", ".")]); s.Line == 0 && t != nil && t.definition != nil {
			s.Line = r.pos(t.definition.At()).Line
		}
		s.Line = cmp.Or(s.Line, line)
	}
}
