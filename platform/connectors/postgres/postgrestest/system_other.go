//go:build !linux

package postgrestest

import (
	"os"
	"os/exec"
)

// quit is the signal that stops a server.
var quit = os.Interrupt

// limit does nothing. Stop stops the server.
func limit(*exec.Cmd) {}

// give does nothing, because the server runs as the user that runs the tests.
func give(...string) error { return nil }
