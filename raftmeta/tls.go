package raftmeta

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// TLS makes the voters' connections among each other encrypted, and mutual if Server asks for certificates.
type TLS struct {
	Server *tls.Config
	// Dial connects to another voter, handshake included.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// secureStream is Raft's stream layer with TLS, or with a check of incoming connections.
type secureStream struct {
	net.Listener
	advertise net.Addr
	admit     func(net.Conn) bool // can be nil
	dial      func(ctx context.Context, network, address string) (net.Conn, error)
}

// secureTransport listens like Raft's own transport over TCP.
func secureTransport(o *Options, advertise net.Addr) (raft.Transport, error) {
	l, err := net.Listen("tcp", o.Bind)
	if err != nil {
		return nil, err
	}
	stream := &secureStream{Listener: l, advertise: advertise, admit: o.Admit, dial: new(net.Dialer).DialContext}
	if o.TLS != nil {
		stream.Listener, stream.dial = tls.NewListener(l, o.TLS.Server), o.TLS.Dial
	}
	return raft.NewNetworkTransportWithConfig(o.transportConfig(stream)), nil
}

// Accept returns the next admitted connection.
func (s *secureStream) Accept() (net.Conn, error) {
	for {
		conn, err := s.Listener.Accept()
		if err != nil || s.admit == nil || s.admit(conn) {
			return conn, err
		}
		_ = conn.Close()
	}
}

// Dial implements raft.StreamLayer.
func (s *secureStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := s.dial(ctx, "tcp", string(address))
	if err != nil {
		return nil, fmt.Errorf("cannot connect to voter %s: %w", address, err)
	}
	return conn, nil
}

// Addr is where others reach this voter.
func (s *secureStream) Addr() net.Addr { return s.advertise }
