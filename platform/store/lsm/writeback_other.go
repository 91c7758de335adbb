//go:build !linux

package lsm

// beginWriting leaves it to the system when bytes are written.
func beginWriting(uintptr, int64) {}
