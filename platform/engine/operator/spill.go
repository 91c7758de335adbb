package operator

import (
	"errors"
	"fmt"
	"os"
)

// CreateSpillFile creates a temporary file in SpillDir. The file has no name, so closing it frees its space, and so
// does a crash.
func (c *Context) CreateSpillFile() (*os.File, error) {
	f, err := os.CreateTemp(c.SpillDir, "weir-spill-*")
	if err != nil {
		return nil, fmt.Errorf("create spill file: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(fmt.Errorf("unlink spill file: %w", err), f.Close())
	}
	return f, nil
}
