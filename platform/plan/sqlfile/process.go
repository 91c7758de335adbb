package sqlfile

import (
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/inline"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

const processPrefix = "process."

// ProcessOf returns the process that serves the module of a function, or nil if its statement names none.
func ProcessOf(s *syntax.CreateFunction) (p *manifest.Process, _ *syntax.Error) {
	for _, o := range s.Options {
		option, ok := strings.CutPrefix(o.Key, processPrefix)
		if !ok {
			continue
		}
		if p == nil {
			p = &manifest.Process{}
		}
		if inline.Is(s) {
			return nil, refuse(o, "move the function to a script file", "inline function %s cannot run in a process", s.Name.Text)
		}
		if !pipelinespec.SetProcessOption(p, option, o.Value) {
			return nil, refuse(o, "use 'process.url', 'process.token' or 'process.ca'", "function %s: option '%s' is not supported", s.Name.Text, o.Key)
		}
	}
	return p, nil
}

// callsProcess reports whether an expression calls a module for which a statement names a process.
func (r *reader) callsProcess(n *expr.Node) (found bool) {
	n.Calls(func(call *expr.Node) {
		called := calledFunction(r.functions, call)
		for _, f := range r.functions {
			found = found || called != nil && f.Process != nil && f.Module == called.Module
		}
	})
	return found
}
