package frontend

import (
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/inline"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// InlineFunction is the module of a function whose body is in a script.
type InlineFunction struct {
	inline.Script
	pos pipelinespec.Pos // of the body
}

// Problem reports an error in the function's module at the position of its body.
func (f *InlineFunction) Problem(err error) pipelinespec.Problem {
	return pipelinespec.Problem{Pos: f.pos, Message: "cannot load function " + f.Function + ": " + err.Error()}
}

// InlineFunctions returns the valid inline functions of a script. Planning requires their modules, and reports the others.
func (s *Script) InlineFunctions() (functions []InlineFunction) {
	for _, f := range s.functions() {
		if !inline.Is(f) {
			continue
		}
		if script, err := inline.Translate(f); err == nil {
			functions = append(functions, InlineFunction{script, sqlfile.Position(s.SQL.Text, f.As.Span)})
		}
	}
	return functions
}
