//go:build unix

package file

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// writable returns an error if a directory is not writable.
func writable(folder string) error {
	if err := unix.Access(folder, unix.W_OK); err != nil {
		return fmt.Errorf("the server does not have permission to write to %s: %w", folder, err)
	}
	return nil
}
