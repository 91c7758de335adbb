// Package testport allocates ports for test servers whose addresses must be known before they start.
package testport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// The ports are below the ephemeral range, from which the kernel serves outgoing connections and listeners on port 0.
const (
	firstPort   = 10_000
	portCount   = 22_000
	maxAttempts = 100
)

// reservations keeps the sockets open, because the garbage collector would close them.
var reservations sync.Map

// Reserve returns an unused TCP port on 127.0.0.1. Until this process exits, it holds the UDP port with the same number,
// so that no other test receives the port while its server is starting or restarting.
func Reserve() (port uint16, err error) {
	for range maxAttempts {
		port = uint16(firstPort + rand.IntN(portCount))
		if err = reserve(address(port)); err == nil {
			return port, nil
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}

// Address returns the address of a port from Reserve.
func Address(t testing.TB) string {
	t.Helper()
	port, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return address(port)
}

func address(port uint16) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))) }

func reserve(address string) error {
	reservation, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return errors.Join(err, reservation.Close())
	}
	reservations.Store(address, reservation)
	return l.Close()
}
