//go:build !linux

package embednats

import "time"

// uptime is unknown on this platform, so a new process counts as a rebooted machine.
func uptime() time.Duration { return 0 }
