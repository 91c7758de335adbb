//go:build !linux

package localuser

import (
	"errors"
	"net/netip"
)

// NamesPeers reports whether the system reports the user of a connection's other end.
const NamesPeers = false

func socketUser(_, _ netip.AddrPort) (uint32, error) { return 0, errors.ErrUnsupported }
