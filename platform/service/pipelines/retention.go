package pipelines

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// restartSpare is the approximate duration of a restart, including the lease of a lost worker.
const restartSpare = 5 * time.Second

// RetentionWarnings returns a warning for each topic whose retention is shorter than the period that a restart rereads.
func (s *Service) RetentionWarnings(state *catalog.State, reads []string, interval time.Duration) (warnings []pipelinespec.Problem) {
	if interval == 0 {
		interval = s.Options.Interval
	}
	needed := interval + restartSpare
	for _, key := range reads {
		namespace, name, _ := strings.Cut(key, "/")
		t, ok := state.Topic(namespace, name)
		if !ok {
			continue
		}
		if kept := time.Duration(t.Retention.MaxAgeMs) * time.Millisecond; kept > 0 && kept < needed {
			warnings = append(warnings, pipelinespec.Problem{
				Message: fmt.Sprintf("topic %s retains records for %s, but a restart resumes from the last checkpoint, which may be %s old; records that "+
					"expire in between are lost (data_lost)", t.Name, kept, interval),
				Hint: fmt.Sprintf("run weir topic set %s --max-age %s (or longer), or shorten checkpoint.interval", t.Name, 2*needed),
			})
		}
	}
	return warnings
}
