//go:build linux || darwin

package file

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// maxAttributeListBytes is the limit that Linux sets for the names of a file's extended attributes.
const maxAttributeListBytes = 64 << 10

func listAttributes(f *os.File) ([]string, error) {
	list := make([]byte, maxAttributeListBytes)
	n, err := unix.Flistxattr(int(f.Fd()), list)
	if err != nil {
		return nil, err
	}
	return strings.Split(string(list[:n]), "\x00"), nil
}

func setAttribute(f *os.File, name string) error {
	return unix.Fsetxattr(int(f.Fd()), name, []byte{'1'}, 0)
}

func removeAttribute(f *os.File, name string) error { return unix.Fremovexattr(int(f.Fd()), name) }
