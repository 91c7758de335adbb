package frontend

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/inline"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Modules resolves the module names in a script.
type Modules func(name string) (planner.Module, bool)

// Typed adds the omitted argument and return types of UDFs to a script, from their modules, so that
// the script can be planned without them. Unknown functions are left unchanged.
func (s *Script) Typed(modules Modules) *Script {
	functions := s.untyped()
	if len(functions) == 0 {
		return s
	}
	text := []byte(s.SQL.Text)
	for i := len(functions) - 1; i >= 0; i-- { // backward, so that earlier positions stay valid
		f := functions[i]
		module, name, _ := strings.Cut(f.As.Text, "#")
		m, ok := modules(planner.ModuleName(module))
		if !ok {
			continue
		}
		switch of := m.Manifest.Function(name); {
		case of == nil:
		case f.Gives == nil:
			text = slices.Insert(text, f.Name.To, []byte(planner.Declaration(of, f.Aggregate))...)
		case of.Aggregate != nil:
			text = slices.Insert(text, f.To, []byte(" WITH STATE")...)
		}
	}
	return s.edited(string(text))
}

// OmitsTypes reports whether a script omits types that Typed would add.
func (s *Script) OmitsTypes() bool { return len(s.untyped()) > 0 }

// untyped returns the functions of a script that omit their return type, and the aggregates that omit whether they keep
// state.
func (s *Script) untyped() []*syntax.CreateFunction {
	var out []*syntax.CreateFunction
	for _, f := range s.functions() {
		if inline.Is(f) {
			continue
		}
		if f.Gives == nil && len(f.Columns) == 0 && len(f.Takes) == 0 || f.Aggregate && !f.State && f.Gives != nil {
			out = append(out, f)
		}
	}
	return out
}

// functions returns the functions of a script in the order of the text.
func (s *Script) functions() []*syntax.CreateFunction {
	var out []*syntax.CreateFunction
	for _, statement := range s.SQL.Statements {
		if f, ok := statement.(*syntax.CreateFunction); ok {
			out = append(out, f)
		}
	}
	slices.SortFunc(out, func(a, b *syntax.CreateFunction) int { return a.From - b.From }) // DECLARE is parsed first
	return out
}

// ModulePaths returns the modules that a pipeline references by path. They may be required to parse
// the rest of it.
func (s *Script) ModulePaths() []string {
	if s.isFile {
		f, problems := s.Pipeline()
		if len(problems) > 0 {
			return nil
		}
		return f.ModulePaths()
	}
	var paths []string
	statements := slices.Clone(s.SQL.Statements)
	slices.SortStableFunc(statements, func(a, b syntax.Statement) int { return a.At().From - b.At().From }) // DECLARE is parsed first
	for _, statement := range statements {
		if module := moduleOf(statement); pipelinespec.IsModuleFile(module) && !slices.Contains(paths, module) {
			paths = append(paths, module)
		}
	}
	return paths
}

// moduleOf returns the module that a statement references, or an empty string.
func moduleOf(s syntax.Statement) (module string) {
	switch s := s.(type) {
	case *syntax.CreateFunction:
		if !inline.Is(s) {
			module, _, _ = strings.Cut(s.As.Text, "#")
		}
	case *syntax.CreateModel:
		if option, isLocal := s.LocalModule(); isLocal {
			module = option.Value
		}
	}
	return module
}

// WithModuleVersions returns the statement of a function or a model with a reference to one version of its module, instead of a
// path. Ad hoc queries would otherwise use the latest version. versions contains digests by module name.
func (s *Script) WithModuleVersions(versions map[string]string) string {
	for _, statement := range s.SQL.Statements {
		path := moduleOf(statement)
		name := planner.ModuleName(path)
		if !pipelinespec.IsModuleFile(path) || versions[name] == "" || len(s.Processes()) > 0 { // a process is upgraded in place
			continue
		}
		var at syntax.Span
		switch o := statement.(type) {
		case *syntax.CreateFunction:
			at = o.As.Span
		case *syntax.CreateModel:
			option, _ := o.LocalModule()
			at = option.Span
		}
		return s.SQL.Text[:at.From] + strings.Replace(s.SQL.Text[at.From:], "'"+strings.ReplaceAll(path, "'", "''"), "'"+name+"@"+versions[name], 1)
	}
	return s.SQL.Text
}
