package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// natsCacheTenths is the share of the memory limit that published output can occupy in the embedded NATS's cache.
const natsCacheTenths = 3

// openBudget creates the memory budget of the process and the directory for spill files.
func (n *node) openBudget() error {
	n.memory = memory.NewRoot(memory.Budget(n.options.MemoryBytes))
	n.clients = admission.NewPool(n.options.MemoryBytes, n.memory)
	if err := os.MkdirAll(n.spillDir(), 0o700); err != nil {
		return fmt.Errorf("cannot create the spill directory: %w", err)
	}
	if n.options.OwnsProcess {
		stop := memory.Watch(n.options.MemoryBytes, n.memory)
		go func() {
			<-n.closing
			stop()
		}()
		if !n.options.Unmetered { // an unmetered function would block the only thread
			go maxprocs.Adapt(n.closing, procstats.CPUTime)
		}
	}
	return nil
}

func (n *node) spillDir() string { return filepath.Join(n.options.DataDir, "cache", "spill") }

// pipelineAccount opens the memory account of a pipeline, whose name is qualified by its namespace.
func (wk *workerRole) pipelineAccount(pipeline string) *memory.Account {
	namespace, name, qualified := strings.Cut(pipeline, "/")
	if !qualified { // state is preloaded on a worker that does not know the pipeline yet
		return wk.memory.Child(memory.Pipeline, pipeline, 0)
	}
	return wk.memory.Namespace(namespace).Child(memory.Pipeline, name, 0)
}

func (n *node) memoryNumbers() *metrics.Memory {
	root := n.memory.Usage()
	out := &metrics.Memory{
		ProcessLimit: n.options.MemoryBytes, Budget: metrics.Reservation{Used: root.Used, Limit: root.Limit}, Namespaces: map[string]metrics.NamespaceMemory{},
	}
	for _, namespace := range root.Children {
		if len(namespace.Children) == 0 {
			continue
		}
		ns := metrics.NamespaceMemory{Reservation: metrics.Reservation{Used: namespace.Used, Limit: namespace.Limit}, Pipelines: map[string]metrics.Reservation{}}
		for _, job := range namespace.Children {
			if job.Scope == memory.Query {
				ns.Queries += job.Used
				continue
			}
			other := ns.Pipelines[job.Name] // state that is preloaded for its next attempt has an account of its own
			ns.Pipelines[job.Name] = metrics.Reservation{Used: other.Used + job.Used, Limit: max(other.Limit, job.Limit)}
		}
		out.Namespaces[namespace.Name] = ns
	}
	return out
}

// checkMemory reports the pipelines that are near their memory limits, or else the budget of this process.
func (c *controllerRole) checkMemory() rpc.Check {
	return rpc.Check{Name: "memory", Do: func(context.Context) (found []rpc.Finding, _ error) {
		for p := range c.raft.View().Pipelines("") {
			if text := c.services.pipelines.Status.MemoryWarning(p); text != "" {
				found = append(found, rpc.Finding{Severity: rpc.Warning, Text: catalog.Key(p.Namespace, p.Name) + ": " + text, Hint: diagnose.MemoryHint})
			}
		}
		if len(found) > 0 {
			return found, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("the memory limit of this process is %s, and %s of its budget of %s is reserved",
			memory.FormatBytes(c.options.MemoryBytes), memory.FormatBytes(c.memory.Used()), memory.FormatBytes(memory.Budget(c.options.MemoryBytes)))}}, nil
	}}
}
