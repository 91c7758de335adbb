package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	scriptTimeout = 2 * time.Minute
	// pipeTimeout limits the wait for output after the script has exited. A worker that it started may hold its pipes.
	pipeTimeout  = time.Second
	maxListBytes = 1 << 20
)

// Command is a Launcher that runs a user's script, without a shell:
//
//	SCRIPT list            prints the IDs of the workers that exist or are starting
//	SCRIPT start ID SLOTS  starts a worker
//	SCRIPT stop ID         stops a worker
//
// The script is the record of which workers exist, so a restarted process adopts them.
type Command struct {
	Script []string  // the executable and its leading arguments
	Slots  int       // per worker
	Stderr io.Writer // receives the script's messages
}

// Start implements Launcher.
func (c *Command) Start(ctx context.Context, id string) error {
	return c.run(ctx, c.Stderr, "start", id, strconv.Itoa(c.Slots))
}

// Stop implements Launcher.
func (c *Command) Stop(ctx context.Context, id string) error { return c.run(ctx, c.Stderr, "stop", id) }

// List implements Launcher.
func (c *Command) List(ctx context.Context) ([]string, error) {
	var out listOutput
	if err := c.run(ctx, &out, "list"); err != nil {
		return nil, err
	}
	ids := strings.Fields(string(out))
	for _, id := range ids {
		if !workerID.MatchString(id) {
			return nil, fmt.Errorf("'%s list' printed %.80q, expected only the IDs of workers created with 'start'", c.Script[0], id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

type listOutput []byte

func (o *listOutput) Write(p []byte) (int, error) {
	if len(*o)+len(p) > maxListBytes {
		return 0, fmt.Errorf("the output exceeds %d bytes", maxListBytes)
	}
	*o = append(*o, p...)
	return len(p), nil
}

func (c *Command) run(ctx context.Context, stdout io.Writer, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Script[0], slices.Concat(c.Script[1:], args)...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, c.Stderr, pipeTimeout
	err := cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) && args[0] != "list" { // the script succeeded, and its output is not required
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot run %s %s: %w", c.Script[0], args[0], cmp.Or(ctx.Err(), err))
	}
	return nil
}
