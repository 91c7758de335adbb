package server

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAReadTokenCannotSeeAStoredCredential(t *testing.T) {
	t.Parallel()
	s, api, ctx := launchForTest(t, Options{Auth: auth.ModeOn}), newCaller(t, new(net.Dialer)), t.Context()
	first, _ := os.ReadFile(filepath.Join(s.options.DataDir, firstTokenFile))
	admin := []string{"Authorization", auth.Bearer(strings.TrimSpace(string(first)))}
	reader := []string{"Authorization", auth.Bearer(api.createToken(s, `{"role":"read"}`, admin...))}
	const (
		script = "SET 'pipeline.name' = 'NAME'; CREATE TABLE s (a INT) WITH ('connector' = 'datagen');\n" +
			"CREATE TABLE h (a INT) WITH ('connector' = 'http', 'url' = 'http://localhost/', 'headers.KEY' = VALUE); INSERT INTO h SELECT a FROM s;"
		file = "pipeline: NAME\nsources: {in: {connector: datagen, columns: \"a:int32\"}}\n" +
			"sinks: {out: {input: in, connector: http, options: {url: \"http://localhost/\", headers.KEY: VALUE}}}\n"
	)
	for i, c := range []struct {
		text, value string
		shown       bool // the rest of the file
	}{
		{script, "'hunter2'", true},
		{script, `'hunter2''s "<&>" ` + strings.Repeat("x", 300) + "'", true},
		{file, "hunter2", true},
		{file, `"hunter2\x21"`, false},
	} {
		name := fmt.Sprint("p", i)
		text := func(key, value string) string {
			return strings.NewReplacer("NAME", name, "KEY", key, "VALUE", value).Replace(c.text)
		}
		if _, err := s.controller().services.pipelines.Deploy.Apply(ctx, &weirv1.ApplyPipelineRequest{File: text("X-Team", c.value), Stopped: true}); err != nil {
			t.Fatal(err)
		}
		// Apply rejects the credential, so the text is replaced in the catalog. The graph already has the value.
		stored := text("Authorization", c.value)
		p, _ := s.controller().raft.View().PipelineNamed("default", name)
		revision := p.Current
		revision.Spec = jobgraph.DigestOf([]byte(stored))
		_, err := s.controller().objects.blobs.Put(ctx, objects.File(revision.Spec), strings.NewReader(stored))
		if err == nil {
			_, err = s.controller().raft.Propose(ctx, &catalog.ApplyPipeline{At: 1, Namespace: "default", Name: name, Revision: revision})
		}
		if err != nil {
			t.Fatal(err)
		}
		savepoint, err := s.controller().services.savepoints.Create(ctx, &weirv1.CreateSavepointRequest{Pipeline: name})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range [][2]string{
			{"PipelineService/GetPipeline", fmt.Sprintf(`{"name":%q}`, name)},
			{"PipelineService/ListRevisions", fmt.Sprintf(`{"name":%q}`, name)},
			{"PipelineService/ListRevisions", fmt.Sprintf(`{"name":%q,"revision":1}`, name)},
			{"PipelineService/DiffPipeline", fmt.Sprintf(`{"file":%q}`, text("X-Team", "'billing'"))},
			{"SavepointService/GetSavepoint", fmt.Sprintf(`{"id":%q}`, savepoint.GetSavepoint().GetId())},
		} {
			if _, body := api.send(s, "POST /weir.v1."+r[0], r[1], admin...); !strings.Contains(body, "hunter2") {
				t.Errorf("%s of %s for an administrator: %s", r[0], name, body)
			}
			status, body := api.send(s, "POST /weir.v1."+r[0], r[1], reader...)
			if status != 200 || strings.Contains(body, "hunter2") || strings.Contains(r[0], "/Get") && strings.Contains(body, `"file"`) != c.shown {
				t.Errorf("%s of %s for a reader: %d %s", r[0], name, status, body)
			}
		}
	}
}

func TestAReadTokenCannotSeeOrRedirectTheCredentialOfAStoredTable(t *testing.T) {
	t.Parallel()
	s, api := launchForTest(t, Options{Auth: auth.ModeOn}), newCaller(t, new(net.Dialer))
	first, _ := os.ReadFile(filepath.Join(s.options.DataDir, firstTokenFile))
	admin := []string{"Authorization", auth.Bearer(strings.TrimSpace(string(first)))}
	reader := []string{"Authorization", auth.Bearer(api.createToken(s, `{"role":"read"}`, admin...))}
	var requests atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer other.Close()
	statement := "CREATE TABLE h (a INT) WITH ('connector' = 'http', 'url' = '" + other.URL + `/own', 'poll_interval' = '1s', 'headers.Cookie' = 'hunter2''s "&"')`
	if _, err := s.controller().raft.Propose(t.Context(), &catalog.DefineTables{At: 1, Namespace: "default", Tables: []catalog.TableChange{{Name: "h", Statement: statement}}}); err != nil {
		t.Fatal(err)
	}
	for role, header := range map[catalog.Role][]string{catalog.RoleAdmin: admin, catalog.RoleRead: reader} {
		const streaming = "SET 'execution.runtime-mode' = 'streaming'; "
		explained := ""
		err := s.controller().services.queries.Run(auth.With(t.Context(), auth.Principal{Role: role}), &weirv1.RunQueryRequest{Sql: streaming + "EXPLAIN SELECT a FROM h"}, func(m *weirv1.RunQueryResponse) error {
			explained += m.String()
			return nil
		})
		if err != nil || strings.Contains(explained, "hunter2") != (role == catalog.RoleAdmin) {
			t.Errorf("EXPLAIN for %s: %s, %v", role, explained, err)
		}
		status, body := api.send(s, "POST /weir.v1.PipelineService/ValidatePipeline", `{"file":"SET 'pipeline.name' = 'p'; CREATE MATERIALIZED VIEW v AS SELECT a FROM h"}`, header...)
		if status != 200 || role == catalog.RoleRead && strings.Contains(body, "hunter2") {
			t.Errorf("validation for %s: %d %s", role, status, body)
		}
	}
	redirected := "SET 'execution.runtime-mode' = 'streaming'; SELECT a FROM h /*+ OPTIONS('url' = '" + other.URL + "') */ LIMIT 1"
	if status, body := api.send(s, "POST /v1/sql", redirected, reader...); status != http.StatusForbidden || requests.Load() > 0 {
		t.Errorf("a hint: %d %s", status, body)
	}
}

func TestThePostgresCatalogsHideTheCredentialOfAStoredView(t *testing.T) {
	t.Parallel()
	s, api := launchForTest(t, Options{Auth: auth.ModeOn, Postgres: "127.0.0.1:0"}), newCaller(t, new(net.Dialer))
	first, _ := os.ReadFile(filepath.Join(s.options.DataDir, firstTokenFile))
	admin := strings.TrimSpace(string(first))
	if _, err := s.controller().raft.Propose(t.Context(), &catalog.DefineTables{At: 1, Namespace: "default", Tables: []catalog.TableChange{
		{Name: "source", Statement: "CREATE TABLE source (n INT) WITH ('connector' = 'postgres', 'url' = '" + postgrestest.Shared(t).URL() + "', 'table' = 'missing', 'username' = 'ann')"},
		{Name: "plain", View: true, Statement: "CREATE VIEW plain AS SELECT n FROM source /*+ OPTIONS('password' = 'in-the-hint') */ WHERE n > 0"},
	}}); err != nil {
		t.Fatal(err)
	}
	for token, hidden := range map[string]bool{admin: false, api.createToken(s, `{"role":"read"}`, "Authorization", auth.Bearer(admin)): true} {
		conn, err := pgx.Connect(t.Context(), "postgres://ann@"+s.PostgresAddress()+"/?sslmode=disable&password="+token)
		if err != nil {
			t.Fatal(err)
		}
		for _, sql := range []string{"SELECT definition FROM pg_views", "SELECT view_definition FROM information_schema.views", "SELECT pg_get_viewdef('plain')"} {
			var got string
			if err := conn.QueryRow(t.Context(), sql).Scan(&got); err != nil || !strings.HasPrefix(got, " SELECT n FROM source") || strings.Contains(got, "in-the-hint") == hidden {
				t.Errorf("%s with hidden = %t: got %s, %v", sql, hidden, got, err)
			}
		}
		conn.Close(t.Context())
	}
}
