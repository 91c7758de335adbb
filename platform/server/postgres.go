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

// servePostgres serves PostgreSQL clients, if that is configured, and returns the address of the port.
func (c *controllerRole) servePostgres() (string, error) {
	if c.options.Postgres == "" {
		return "", nil
	}
	o := pgwire.Options{
		Queries: c.services.queries.KeepNonFinite(), Version: c.options.Version, Log: c.log().With("part", "postgres"),
		Clients:   c.clients,
		Define:    c.postgresDefinitions(),
		Namespace: func(name string) bool { _, ok := c.raft.View().Namespace(name); return ok },
	}
	if gate := c.security.gate(); gate != nil {
		o.Gate = gate
	}
	if !c.gated {
		o.IsOwner = localuser.IsOwner
	}
	if c.tls != nil {
		var err error
		if o.TLS, err = c.tls.ServerConfig(postgresProtocol); err != nil {
			return "", err
		}
	}
	l, err := net.Listen("tcp", c.options.Postgres)
	if err != nil {
		return "", fmt.Errorf("cannot listen on %s: %w; specify a different address with --postgres", c.options.Postgres, err)
	}
	c.shutdown.add(stepPostgresPort, pgwire.Serve(l, o).Close)
	c.log().Info("listening for PostgreSQL clients", "address", l.Addr().String())
	return l.Addr().String(), nil
}

// postgresDefinitions returns the function that runs the definitions of PostgreSQL clients on the leader.
func (c *controllerRole) postgresDefinitions() func(context.Context, string, string, *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	toLeader := &http.Client{Transport: c.passing()}
	return func(ctx context.Context, address, token string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
		if c.raft.follows() && c.raft.awaitLeader(ctx) {
			defer c.services.views.AwaitLeaderCatalog(ctx) // the next query must see the definition
			return rpc.ForwardDefinitions(ctx, weirv1connect.NewQueryServiceClient(toLeader, c.raft.leaderURL()), address, token, r)
		}
		return rpc.AuditedDefinitions{Service: c.services.definitions, Log: c.security.audit}.Define(ctx, address, r)
	}
}
