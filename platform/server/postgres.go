//go:build !light

package server

import (
	"context"
	"fmt"
	"net"
	"net/http"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/protocol/pgwire"
	"github.com/weirstream/weir/platform/protocol/rpc"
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
		Clients:   s.clients,
		Define:    s.postgresDefinitions(),
		Namespace: func(name string) bool { _, ok := s.node.View().Namespace(name); return ok },
	}
	if gate := s.gate(); gate != nil {
		o.Gate = gate
	}
	if !s.gated {
		o.IsOwner = localuser.IsOwner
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

// postgresDefinitions returns the function that runs the definitions of PostgreSQL clients on the leader.
func (s *process) postgresDefinitions() func(context.Context, string, string, *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	toLeader := &http.Client{Transport: s.passing()}
	return func(ctx context.Context, address, token string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
		if s.client != nil && !s.node.Leads() && s.awaitLeader(ctx) {
			defer s.views.AwaitLeaderCatalog(ctx) // the next query must see the definition
			return rpc.ForwardDefinitions(ctx, weirv1connect.NewQueryServiceClient(toLeader, s.leaderURL()), address, token, r)
		}
		return rpc.AuditedDefinitions{Service: s.definitions, Log: s.audit}.Define(ctx, address, r)
	}
}
