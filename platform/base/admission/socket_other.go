//go:build !linux && !darwin

package admission

import (
	"math"
	"net"
)

// LimitSendBuffer does nothing on this system.
func LimitSendBuffer(net.Conn) {}

func maxOpenFiles() int64 { return math.MaxInt32 }
