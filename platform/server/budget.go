package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/base/memory"
)

// natsCacheTenths is the share of the memory limit that published output can occupy in the embedded NATS's cache.
const natsCacheTenths = 3

// openBudget creates the memory budget of the process and the directory for spill files.
func (s *process) openBudget() error {
	s.memory = memory.NewRoot(memory.Budget(s.options.MemoryBytes))
	if err := os.MkdirAll(s.spillDir(), 0o700); err != nil {
		return fmt.Errorf("create the spill directory: %w", err)
	}
	if s.options.OwnsProcess {
		stop := memory.Watch(s.options.MemoryBytes, s.memory)
		go func() {
			<-s.closing
			stop()
		}()
	}
	return nil
}

func (s *process) spillDir() string { return filepath.Join(s.options.DataDir, "cache", "spill") }

// pipelineAccount opens the memory account of a pipeline, whose name is qualified by its namespace.
func (s *process) pipelineAccount(pipeline string) *memory.Account {
	namespace, name, _ := strings.Cut(pipeline, "/")
	return s.memory.Namespace(namespace).Child(memory.Pipeline, name, 0)
}
