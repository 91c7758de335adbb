//go:build !linux

package blob

import "os"

func disableReadAhead(uintptr) {}

func readOrPrefetch(uintptr, []byte, int64) (supported bool, err error) { return false, nil }

// OpenRandomFile opens a file for random reads. It must not be closed during a read.
func OpenRandomFile(path string) (RandomReader, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return RandomFile(f), nil
}
