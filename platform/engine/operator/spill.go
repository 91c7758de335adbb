package operator

import (
	"errors"
	"fmt"
	"os"

	"github.com/weirstream/weir/platform/base/scratch"
)

// ErrEphemeral is returned for a barrier by an operator that has relied on Context.Ephemeral.
var ErrEphemeral = errors.New("cannot take a checkpoint: the job was started with checkpointing disabled")

// CreateSpillFile creates a temporary file in SpillDir. The file has no name, so closing it frees its space, and so
// does a crash.
func (c *Context) CreateSpillFile() (*os.File, error) {
	f, err := scratch.CreateUnlinked(c.SpillDir)
	if err != nil {
		return nil, fmt.Errorf("cannot create a spill file: %w", err)
	}
	return f, nil
}
