package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestOnlyListedNamespacesUseTheServersCredentials(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(keys, []byte("[default]\naws_access_key_id = SERVERKEY\naws_secret_access_key = s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"AWS_SHARED_CREDENTIALS_FILE": keys, "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "", "AWS_PROFILE": ""} {
		t.Setenv(name, value)
	}
	var signed atomic.Bool
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed.CompareAndSwap(false, strings.Contains(r.Header.Get("Authorization"), "SERVERKEY"))
		w.WriteHeader(http.StatusForbidden)
	}))
	defer bucket.Close()
	try := func(s *process, options string) string {
		r, err := s.controller().trials().Run(t.Context(), &weirv1.TryConnectorsRequest{File: "SET 'pipeline.name' = 'p'; CREATE TABLE t (m STRING) WITH ('connector' = 'file', 'format' = 'raw', " +
			options + "); CREATE TABLE o (m STRING) WITH ('connector' = 'blackhole'); INSERT INTO o SELECT m FROM t;"})
		if err != nil || len(r.GetTrials()) == 0 {
			t.Fatal(r, err)
		}
		return r.GetTrials()[0].GetProblem()
	}
	for _, c := range []struct {
		mode   auth.Mode
		listed string
		signs  bool
	}{{auth.ModeAuto, "", true}, {auth.ModeOn, "", false}, {auth.ModeOn, "team", false}, {auth.ModeOn, "team default", true}} {
		s := launchForTest(t, Options{Auth: c.mode, ShareCredentials: strings.Fields(c.listed)})
		signed.Store(false)
		problem := try(s, "'path' = 's3://state/a', 'region' = 'eu-west-1', 'endpoint' = '"+bucket.URL+"'")
		if signed.Load() != c.signs || strings.Contains(problem, "--share-credentials") == c.signs {
			t.Errorf("%+v: signed %t: %s", c, signed.Load(), problem)
		}
		if problem := try(s, "'path' = '"+keys+"'"); strings.Contains(problem, "protected") != (c.mode == auth.ModeOn) {
			t.Errorf("%+v: reading the key file: %q", c, problem)
		}
	}
}

func TestPipelinesAndTablesRejectTheSameCredentials(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{})
	const source = "SET 'pipeline.name' = 'p'; CREATE TABLE s (a INT) WITH ('connector' = 'datagen'); CREATE TABLE o (a INT) WITH ('connector' = 'blackhole');"
	for i, c := range []struct {
		key, value string
		rejected   bool
	}{
		{"headers.Authorization", "Basic hunter2", true}, {"headers.X-Gitlab-Token", "hunter2", true}, {"token", "hunter2", true},
		{"url", "http://ann:hunter2@localhost/", true}, {"url", "http://localhost/?api_key=hunter2", true},
		{"headers.X-Team", "billing", false}, {"url", "http://localhost/?key=Oslo", false},
	} {
		option, field := fmt.Sprintf("'%s' = '%s'", c.key, c.value), fmt.Sprintf("%s: %q", c.key, c.value)
		if c.key != "url" {
			option, field = option+", 'url' = 'http://localhost/'", field+`, url: "http://localhost/"`
		}
		table := fmt.Sprintf("CREATE TABLE h%d (a INT) WITH ('connector' = 'http', %s);", i, option)
		check := func(what string, err error) {
			if text := fmt.Sprint(err); (err != nil) != c.rejected || c.rejected && (!strings.Contains(text, "plain text") || strings.Contains(text, "hunter2")) {
				t.Errorf("%s with %s: %v", what, option, err)
			}
		}
		for what, text := range map[string]string{
			"a sink":          source + table + fmt.Sprintf("INSERT INTO h%d SELECT a FROM s;", i),
			"an unused table": source + table + "INSERT INTO o SELECT a FROM s;",
			"a hint":          source + "CREATE TABLE h (a INT) WITH ('connector' = 'http', 'url' = 'http://localhost/'); INSERT INTO h /*+ OPTIONS(" + option + ") */ SELECT a FROM s;",
			"a pipeline file": "pipeline: p\nsources: {in: {connector: datagen, columns: \"a:int32\"}}\nsinks: {out: {input: in, connector: http, options: {" + field + "}}}\n",
		} {
			_, _, err := s.controller().services.pipelines.Deploy.PlanFile(t.Context(), "default", text)
			check(what, err)
		}
		_, err := s.controller().services.definitions.Define(t.Context(), &weirv1.DefineTablesRequest{Sql: table})
		check("a persistent table", err)
	}
	if found := frontend.Parse(nil, []byte("pipeline: p\nsources: {in: {topic: a}}\nsinks: {out: {input: in, topic: b}}\n"+
		"endpoints:\n  risk: {url: \"http://localhost/\", headers: {X-Api-Key: hunter2}}\n")).Credentials(); len(found) != 1 || found[0].Pos.Line != 5 {
		t.Errorf("an endpoint: %v", found)
	}
}

func TestAStoredCredentialDoesNotBlockItsPipeline(t *testing.T) {
	t.Parallel()
	s, ctx := launchForTest(t, Options{}), t.Context()
	script := func(header, value string) string {
		return fmt.Sprintf("SET 'pipeline.name' = 'p'; CREATE TABLE s (a INT) WITH ('connector' = 'datagen');"+
			"CREATE TABLE h (a INT) WITH ('connector' = 'http', 'url' = 'http://localhost/', 'headers.%s' = '%s'); INSERT INTO h SELECT a FROM s;", header, value)
	}
	apply := func(text string) (*weirv1.ApplyPipelineResponse, error) {
		return s.controller().services.pipelines.Deploy.Apply(ctx, &weirv1.ApplyPipelineRequest{File: text, Stopped: true})
	}
	if _, err := apply(script("X-Team", "hunter2")); err != nil {
		t.Fatal(err)
	}
	// Replace the text as if an earlier release had stored it.
	stored := script("Authorization", "hunter2")
	p, _ := s.controller().raft.View().PipelineNamed("default", "p")
	revision := p.Current
	revision.Spec = jobgraph.DigestOf([]byte(stored))
	_, err := s.controller().objects.blobs.Put(ctx, objects.File(revision.Spec), strings.NewReader(stored))
	if err == nil {
		_, err = s.controller().raft.Propose(ctx, &catalog.ApplyPipeline{At: 1, Namespace: "default", Name: "p", Revision: revision})
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{stored, stored + "-- edited"} {
		if r, err := apply(text); err != nil || !strings.Contains(fmt.Sprint(r.GetWarnings()), "contains a credential") {
			t.Errorf("the stored credential: %v, %v", r.GetWarnings(), err)
		}
	}
	if _, err := apply(script("Authorization", "hunter3")); err == nil {
		t.Error("a new credential is accepted")
	}
}
