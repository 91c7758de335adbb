//go:build !light

package server

import (
	"fmt"
	"net"

	"github.com/weirstream/weir/platform/access/pgwire"
	"github.com/weirstream/weir/platform/access/rpc"
)

// postgresProtocol is the ALPN protocol that PostgreSQL clients request in the TLS handshake.
const postgresProtocol = "postgresql"

// servePostgres serves PostgreSQL clients, if that is configured.
func (s *process) servePostgres() error {
	if s.options.Postgres == "" {
		return nil
	}
	o := pgwire.Options{
		Queries: s.queries.KeepNonFinite(), Version: s.options.Version, Log: s.log().With("part", "postgres"),
		Define:    rpc.AuditedDefinitions{Service: s.definitions, Log: s.audit}.Define,
		Namespace: func(name string) bool { _, ok := s.node.View().Namespace(name); return ok },
	}
	if gate := s.gate(); gate != nil {
		o.Gate = gate
	}
	if s.tls != nil {
		var err error
		if o.TLS, err = s.tls.ServerConfig(postgresProtocol); err != nil {
			return err
		}
	}
	l, err := net.Listen("tcp", s.options.Postgres)
	if err != nil {
		return fmt.Errorf("cannot listen on %s: %w; specify a different address with --postgres", s.options.Postgres, err)
	}
	s.postgres = pgwire.Serve(l, o)
	s.log().Info("listening for PostgreSQL clients", "address", l.Addr().String())
	return nil
}
