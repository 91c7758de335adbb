//go:build !unix

package dirorigin

import "os"

// identify returns the same value for every file, so only the other evidence detects a copy.
func identify(string) fingerprint { return fingerprint{} }

func markInUse(*os.File) {}

func inUse(string) bool { return false }
