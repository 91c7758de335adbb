package server

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/auth/tlstest"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func launchForTest(t *testing.T, o Options) *process {
	t.Helper()
	o.DataDir, o.Listen = t.TempDir(), "127.0.0.1:0"
	s, err := launch(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func TestNamespacesAreIsolatedWithAuthentication(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{Auth: auth.ModeOn, NATSListen: "127.0.0.1:0"})
	ctx, dir := t.Context(), t.TempDir()
	token, err := os.ReadFile(filepath.Join(s.options.DataDir, firstTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	admin := &http.Client{Transport: &shown{secret: func() string { return strings.TrimSpace(string(token)) }, next: http.DefaultTransport}}
	system := weirv1connect.NewSystemServiceClient(admin, s.URL())
	if _, err := system.CreateNamespace(ctx, connect.NewRequest(&weirv1.CreateNamespaceRequest{Name: "team"})); err != nil {
		t.Fatal(err)
	}
	if _, err := system.CreateNamespace(ctx, connect.NewRequest(&weirv1.CreateNamespaceRequest{Name: "default"})); connect.CodeOf(err) != connect.CodeAlreadyExists {
		t.Errorf("creating an existing namespace: %v", err)
	}
	if err := os.WriteFile(dir+"/1.json", []byte(`{"m":"a"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const script = "CREATE TABLE t (m STRING) WITH (%s); CREATE TABLE o (m STRING) WITH ('connector' = 'blackhole'); INSERT INTO o SELECT m FROM t;"
	for _, c := range []struct{ namespace, options, want string }{
		{"default", "'connector' = 'file', 'path' = '" + dir + "/1.json'", ""},
		{"team", "'connector' = 'file', 'path' = '" + dir + "/1.json'", "its --directories limit is none"},
		{"default", "'connector' = 'file', 'format' = 'raw', 'path' = '" + s.options.DataDir + "/" + firstTokenFile + "'", "data directory and keys are protected"},
		{"team", "'connector' = 'nats', 'stream' = 'WEIR_default+clicks', 'url' = '" + s.NATSURL() + "'", "the cluster's own NATS"},
	} {
		r, err := s.controller().trials().Run(ctx, &weirv1.TryConnectorsRequest{Namespace: c.namespace, File: "SET 'pipeline.name' = 'p';" + fmt.Sprintf(script, c.options)})
		if err != nil || len(r.GetTrials()) == 0 {
			t.Fatal(r, err)
		}
		if got := r.GetTrials()[0].GetProblem(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s in namespace %s: got %q, want %q", c.options, c.namespace, got, c.want)
		}
	}

	as := func(role catalog.Role) context.Context {
		return auth.With(ctx, auth.Principal{ID: "id", Role: role, Namespace: "default"})
	}
	query := &weirv1.RunQueryRequest{Sql: "CREATE TABLE t (m STRING) WITH ('connector' = 'sqlite', 'table' = 't', 'path' = '" + dir + "'); SELECT m FROM t;"}
	for role, denied := range map[catalog.Role]bool{catalog.RoleRead: true, catalog.RoleDeploy: false} {
		err := s.controller().services.queries.Run(as(role), query, func(*weirv1.RunQueryResponse) error { return nil })
		if strings.Contains(fmt.Sprint(err), "read role cannot access") != denied {
			t.Errorf("query with role %s: %v", role, err)
		}
	}
	_, _, err = s.controller().services.pipelines.Deploy.PlanFile(as(catalog.RoleDeploy), "default", "pipeline: p\nnamespace: team\nsources: {in: {topic: a}}\nsinks: {out: {input: in, topic: b}}\n")
	if !strings.Contains(fmt.Sprint(err), "the token is for namespace default") {
		t.Errorf("a file for another namespace: %v", err)
	}

	found, err := rpc.CheckNamespaces(s.controller().raft.View, true).Do(ctx)
	if err != nil || len(found) != 1 || found[0].Severity != rpc.Warning || !strings.Contains(found[0].Text, "namespace default has no limit") {
		t.Errorf("doctor: %v, %v", found, err)
	}
}

func TestDoctorReportsAPeerWhoseCertificateIsNotTrusted(t *testing.T) {
	t.Parallel()
	authority := tlstest.NewAuthority(t, "company")
	cert, key := authority.Pair(time.Now().Add(time.Hour))
	s := launchForTest(t, Options{TLS: tlsfiles.Files{Cert: cert, Key: key}})
	for ca, want := range map[string]rpc.Severity{authority.File: rpc.OK, tlstest.NewAuthority(t, "other").File: rpc.Error} {
		trust, err := tlsfiles.Open(tlsfiles.Files{CA: ca}, s.log())
		if err != nil {
			t.Fatal(err)
		}
		caller := &clusterPeers{node: &node{tls: s.tls, trust: trust}}
		got := caller.checkPeer(t.Context(), peer{name: "controller b", url: s.URL()})
		if got.Severity != want || want == rpc.Error && !strings.Contains(got.Text, "TLS connection to controller b failed") {
			t.Errorf("got %+v, want %v", got, want)
		}
	}
}

// controller panics unless the process has the controller role.
func (p *process) controller() *controllerRole { return p.role.(*controllerRole) }
