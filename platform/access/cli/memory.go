package cli

import "github.com/spf13/cobra"

// MemoryLimits are the memory flags of servers and workers. Zero selects the default.
type MemoryLimits struct {
	ProcessBytes, QueryBytes uint64
}

func memoryFlags(cmd *cobra.Command, l *MemoryLimits) {
	f := cmd.Flags()
	f.Var((*sizeFlag)(&l.ProcessBytes), "memory-limit", "memory limit of this process, such as 4GiB (0: the smallest of GOMEMLIMIT, the cgroup limit and the physical memory)")
	f.Var((*sizeFlag)(&l.QueryBytes), "query-memory", "memory limit of each ad hoc query (0: half of the memory budget)")
}
