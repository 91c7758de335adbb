package sqlfile

import "github.com/weirstream/weir/platform/plan/sql/rules"

// optimizer returns the optimizer for the current settings.
func (r *reader) optimizer() *rules.Optimizer {
	return &rules.Optimizer{Version: r.options.version}
}
