package sqlfile

import (
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const (
	maxCallTimeout = time.Minute
	maxMemoryMiB   = 1024
)

// limitsOf reads the options of a function that do not belong to an endpoint or a process.
func limitsOf(s *syntax.CreateFunction) (limits pipelinespec.FunctionLimits, _ *syntax.Error) {
	for _, o := range s.Options {
		if name, _ := o.Endpoint(); name != "" || strings.HasPrefix(o.Key, processPrefix) {
			continue
		}
		expected := ""
		switch key := strings.ReplaceAll(o.Key, "-", "_"); {
		case s.Aggregate:
			return limits, refuse(o, "remove the option", "aggregate function %s: option '%s' is not supported", s.Name.Text, o.Key)
		case key == "memory_mib":
			expected = setCount(&limits.MemoryMiB, o.Value, maxMemoryMiB)
		case key == "call_timeout":
			var ok bool
			if limits.CallTimeout, ok = duration.ParseSQL(o.Value); !ok || limits.CallTimeout < time.Millisecond || limits.CallTimeout > maxCallTimeout {
				expected = "a duration from '1 ms' to '1 min'"
			}
		default:
			return limits, refuse(o, "use 'endpoint.NAME.url', 'process.url', 'call_timeout' or 'memory_mib'", "function %s: option '%s' is not supported", s.Name.Text, o.Key)
		}
		if expected != "" {
			return limits, refuse(o, "expected "+expected, "function %s: invalid value for option '%s'", s.Name.Text, o.Key)
		}
	}
	return limits, nil
}
