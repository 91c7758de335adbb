//go:build !linux

package blob

import "os"

func disableReadAhead(uintptr) {}

func readOrPrefetch(uintptr, []byte, int64) (supported bool, err error) { return false, nil }

// FillFromPath is RandomReader.Fill for a file that is not kept open.
func FillFromPath(path string, b []byte, offset int64, _ bool) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(b, offset)
	return err
}
