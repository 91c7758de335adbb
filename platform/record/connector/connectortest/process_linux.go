package connectortest

import (
	"os/exec"
	"syscall"
)

// ending makes a server exit with the test process, even if that process is killed.
func ending(c *exec.Cmd) {
	if c.SysProcAttr == nil {
		c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}
}
