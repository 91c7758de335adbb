//go:build !linux

package blob

func disableReadAhead(uintptr) {}

func readOrPrefetch(uintptr, []byte, int64) (supported bool, err error) { return false, nil }
