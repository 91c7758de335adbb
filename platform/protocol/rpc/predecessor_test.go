package rpc_test

import (
	"log/slog"
	"path/filepath"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestARecreatedNamespaceDoesNotSeeItsPredecessor(t *testing.T) {
	log, err := audit.Open(filepath.Join(t.TempDir(), "audit.log"), slog.New(slog.DiscardHandler))
	must(t, err)
	g := newGuardedWith(t, func(d *rpc.Deps) { d.Audit = log })
	admin := g.token(catalog.RoleAdmin, "", 0)
	g.as(admin)
	call(t, g.system.CreateNamespace, &weirv1.CreateNamespaceRequest{Name: "team"})
	old := call(t, g.tokens.CreateToken, &weirv1.CreateTokenRequest{Role: "read", Namespace: "team"}).GetToken().GetId()
	call(t, g.tokens.RevokeToken, &weirv1.RevokeTokenRequest{Id: old})
	call(t, g.secrets.SetSecret, &weirv1.SetSecretRequest{Namespace: "team", Name: "old", Value: []byte("first-secret")})
	call(t, g.secrets.DeleteSecret, &weirv1.DeleteSecretRequest{Namespace: "team", Name: "old"})
	call(t, g.system.DeleteNamespace, &weirv1.DeleteNamespaceRequest{Name: "team"})
	call(t, g.system.CreateNamespace, &weirv1.CreateNamespaceRequest{Name: "team"})
	call(t, g.secrets.SetSecret, &weirv1.SetSecretRequest{Namespace: "team", Name: "new", Value: []byte("second-secret")})
	must(t, log.Close())

	for token, seesOld := range map[string]bool{admin: true, g.token(catalog.RoleAdmin, "team", 0): false} {
		g.as(token)
		seen := map[string]bool{}
		for _, listed := range call(t, g.tokens.ListTokens, &weirv1.ListTokensRequest{}).GetTokens() {
			seen["token "+listed.GetId()] = true
		}
		stream, err := g.audit.ReadAudit(t.Context(), connect.NewRequest(&weirv1.ReadAuditRequest{}))
		must(t, err)
		for stream.Receive() {
			for _, e := range stream.Msg().GetEntries() {
				seen[e.GetTarget()] = true
			}
		}
		must(t, stream.Err())
		if seen["token "+old] != seesOld || seen["old"] != seesOld || !seen["new"] {
			t.Errorf("a caller that should see the predecessor (%t) sees %v", seesOld, seen)
		}
	}
}
