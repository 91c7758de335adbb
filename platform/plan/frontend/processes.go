package frontend

import (
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Processes returns the processes that a pipeline declares, by the names of their modules. Planning reports invalid ones.
func (s *Script) Processes() map[string]*manifest.Process {
	all := map[string]*manifest.Process{}
	if s.isFile {
		if f, problems := s.Pipeline(); len(problems) == 0 {
			for _, p := range f.Processes {
				all[planner.ModuleName(p.Module.Value)] = &p.At
			}
		}
		return all
	}
	for _, statement := range s.SQL.Statements {
		if f, ok := statement.(*syntax.CreateFunction); ok {
			if p, _ := sqlfile.ProcessOf(f); p != nil {
				all[planner.ModuleName(moduleOf(f))] = p
			}
		}
	}
	return all
}
