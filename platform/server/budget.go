package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/base/memory"
)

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
