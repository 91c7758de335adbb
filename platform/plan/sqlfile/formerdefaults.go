package sqlfile

import (
	"maps"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// keepsDefault reports whether a stored pipeline still runs without one of pipelinespec.TableDefaults. Call it only where that
// changes the plan, because the plan records the defaults that it depends on.
func (l *lowering) keepsDefault(name string) bool {
	keeps := l.file.Defaults[name] == "false"
	l.usedDefaults[name] = keeps
	return keeps
}

// dropUnusedDefaults removes the former defaults that have not changed the plan.
func (l *lowering) dropUnusedDefaults() {
	l.file.Defaults = maps.Clone(l.file.Defaults)
	for _, name := range pipelinespec.TableDefaults {
		if !l.usedDefaults[name] {
			delete(l.file.Defaults, name)
		}
	}
}
