package e2e

import (
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// dbProxy forwards connections to a database that a test can replace, with a round-trip time.
type dbProxy struct {
	address string
	target  atomic.Value // of string
}

func newDBProxy(t testing.TB, target string, roundTrip time.Duration) *dbProxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	p := &dbProxy{address: listener.Addr().String()}
	p.target.Store(target)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", p.target.Load().(string))
			if err != nil {
				_ = client.Close()
				continue
			}
			go copyDelayed(server, client, roundTrip/2)
			go copyDelayed(client, server, roundTrip/2)
		}
	}()
	return p
}

func copyDelayed(to, from net.Conn, delay time.Duration) {
	type packet struct {
		due  time.Time
		data []byte
	}
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			if packets <- (packet{time.Now().Add(delay), slices.Clone(buffer[:n])}); err != nil {
				return
			}
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		if _, err := to.Write(p.data); err != nil {
			_ = from.Close()
		}
	}
	_ = to.Close()
}
