package status

import (
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// memoryFacts returns the memory of a pipeline on the worker where it is closest to its limit.
func memoryFacts(tasks []cluster.TaskNumbers) (out diagnose.Memory) {
	for i := range tasks {
		t := &tasks[i]
		if m := (diagnose.Memory{Used: uint64(max(t.JobMemory, 0)), Limit: uint64(max(t.JobMemoryLimit, 0))}); m.Share() > out.Share() {
			out.Used, out.Limit = m.Used, m.Limit
		}
		for k := range t.Operators {
			out.OnDisk += uint64(max(t.Operators[k].StateDisk, 0))
		}
	}
	return out
}

// addMemory adds the memory on all workers to a status, and a warning if one of them is near its limit.
func addMemory(out *weirv1.PipelineStatus, tasks []cluster.TaskNumbers) {
	for i := range tasks {
		out.MemoryBytes += uint64(max(tasks[i].JobMemory, 0))
		out.MemoryLimitBytes += uint64(max(tasks[i].JobMemoryLimit, 0))
	}
	m := memoryFacts(tasks)
	out.StateDiskBytes = m.OnDisk
	if text := m.Warning(); text != "" {
		out.Warnings = append(out.Warnings, text+"; "+diagnose.MemoryHint)
	}
}

// MemoryWarning describes a pipeline that is near its memory limit. It is empty for other pipelines.
func (s *Service) MemoryWarning(p *catalog.Pipeline) string {
	if !p.Job.State.HasTasks() {
		return ""
	}
	return memoryFacts(s.Options.Tasks.Tasks(p.UID, p.Job.Attempt)).Warning()
}
