package connectortest

import (
	"bytes"
	"errors"
	"os/exec"
	"runtime"
)

// Launch starts a program that exits with the test process. The channel is closed when the program has exited.
//
// Linux sends the parent-death signal when the starting thread ends, and the CPU quotas of a server in the test process
// end threads. A goroutine therefore holds the thread until the program exits.
func Launch(c *exec.Cmd) (<-chan struct{}, error) {
	ending(c)
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(ended)
		started <- c.Start()
		_ = c.Wait()
	}()
	return ended, <-started
}

// CombinedOutput runs a program with Launch, and returns its standard output and standard error.
func CombinedOutput(c *exec.Cmd) ([]byte, error) {
	var out bytes.Buffer
	c.Stdout, c.Stderr = &out, &out
	ended, err := Launch(c)
	if <-ended; err == nil && !c.ProcessState.Success() {
		err = errors.New(c.ProcessState.String())
	}
	return out.Bytes(), err
}
