// Package rpcretry repeats calls that a change of leader has cut off, where that does
// nothing twice: calls that were never sent, that a process refused before it changed
// anything, and, on the way from one controller to another, those that may be done twice. Of
// everything else the caller is told that it may have taken effect. It must not know what
// calls mean.
package rpcretry

import (
	"errors"
	"net"
	"time"
)

// Header stands in the refusal of a call that has changed nothing, because the process
// that was asked does not lead: the call can be repeated as it is.
const Header = "Weir-Again"

// Times of trying again. Another leader is there within a second or two.
const (
	Limit = 10 * time.Second
	pause = 50 * time.Millisecond
)

// NotSent tells whether a call failed before any byte of it was sent.
func NotSent(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}
