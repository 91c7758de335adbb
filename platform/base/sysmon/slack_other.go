//go:build !linux || !(amd64 || arm64)

package sysmon

import "time"

func setTimerSlack(time.Duration) {}
