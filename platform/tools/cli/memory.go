package cli

import (
	"time"

	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// MemoryLimits are the limits of a server or worker and of its queries. A size of 0 selects the default.
type MemoryLimits struct {
	ProcessBytes, QueryBytes uint64
	QueryTimeout             time.Duration // servers only; 0 means none
}

const defaultQueryTimeout = 10 * time.Minute

const stateMemoryUsage = "memory in MiB shared by all disk-backed state; at least 16, and at least 1 per stateful operator of each task (0: half of " +
	"the memory budget, up to 4096)"

func memoryFlags(cmd *cobra.Command, l *MemoryLimits) {
	f := cmd.Flags()
	f.Var((*sizeFlag)(&l.ProcessBytes), "memory-limit", "memory limit of this process, such as 4GiB (0: the smallest of GOMEMLIMIT, the cgroup limit and the physical memory)")
	f.Var((*sizeFlag)(&l.QueryBytes), "query-memory", "memory limit of each ad hoc query (0: half of the memory budget)")
}

// memoryLine describes the memory of a pipeline. It is empty if no tasks run.
func memoryLine(s *weirv1.PipelineStatus) string {
	if s.GetMemoryLimitBytes() == 0 {
		return ""
	}
	line := size(s.GetMemoryBytes()) + " of " + size(s.GetMemoryLimitBytes())
	if disk := s.GetStateDiskBytes(); disk > 0 {
		line += "; " + size(disk) + " of state on disk"
	}
	return line
}
