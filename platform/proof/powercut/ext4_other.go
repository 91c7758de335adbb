//go:build !linux

package powercut

import "errors"

// MountExt4 fails on this operating system.
func MountExt4(string, string) (Disk, error) { return nil, errors.New("power cuts require Linux") }
