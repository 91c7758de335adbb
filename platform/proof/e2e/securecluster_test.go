package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/auth/tlstest"
	"github.com/weirstream/weir/platform/base/testseed"
)

// secure is a cluster that uses TLS, with its clients.
type secure struct {
	*Cluster
	t       *testing.T
	setup   Setup
	browser *http.Client
}

func secureCluster(t *testing.T) *secure {
	t.Helper()
	dir := t.TempDir()
	ours := tlstest.NewAuthority(t, "ours")
	cert, key := ours.Pair(time.Now().Add(time.Hour))
	files := tlsfiles.Files{Cert: cert, Key: key, CA: ours.File}
	c, err := NewCluster(ClusterSetup{Binary: built.binary, Dir: dir, Controllers: 3, Workers: 2, Slots: 1, BlobURL: "file://" + filepath.Join(dir, "blobs"), TLS: files})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() {
			showTails(t, dir)
		}
	})
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	trust, err := tlsfiles.Open(files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &secure{c, t, Setup{Binary: built.binary, Dir: dir}, &http.Client{Transport: &http.Transport{TLSClientConfig: trust.ClientConfig()}}}
}

// weir runs a command against a controller, and retries during a leader election.
func (s *secure) weir(controller int, args ...string) string {
	s.t.Helper()
	ctx := within(s.t, patience)
	files := s.Controllers[controller]
	flags := []string{"--server", s.URLs[controller], "--token", s.Token, "--tls-ca", files.Flag("--tls-ca"), "--tls-cert", files.Flag("--tls-cert"), "--tls-key", files.Flag("--tls-key")}
	for {
		out, err := s.setup.Weir(ctx, nil, append(flags, args...)...)
		if err == nil {
			return out
		}
		if pause(ctx, pollEvery) != nil {
			s.t.Fatal(err)
		}
	}
}

// metrics returns the metrics of a worker.
func (s *secure) metrics(w *Member, token string) (status int, text string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "https://"+w.Flag("--listen")+"/metrics", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	answer, err := s.browser.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer.StatusCode, string(b)
}

func TestAClusterOverTLSRunsAPipelineOnAllItsWorkersThroughAChangeOfLeader(t *testing.T) {
	testseed.SkipUnlessFull(t)
	s := secureCluster(t)
	// The followers have reported their URLs to the leader.
	type controller struct {
		URL    string
		Leader bool
	}
	var known []controller
	for ctx := within(t, patience); len(known) != 3; {
		known = nil
		var all []controller
		if err := json.Unmarshal([]byte(s.weir(0, "controller", "list", "-o", "json")), &all); err != nil {
			t.Fatal(err)
		}
		for _, c := range all {
			if c.URL != "" {
				known = append(known, c)
			}
		}
		if pause(ctx, pollEvery) != nil {
			t.Fatalf("%+v", all)
		}
	}
	for _, name := range []string{"in", "out"} {
		s.weir(1, "topic", "create", name, "--partitions", "4")
	}
	file := filepath.Join(s.Dir, "p.yaml")
	text := `pipeline: counts
parallelism: 2
checkpoint: {interval: 200ms}
sources:
  in: {topic: in, format: json, columns: "user:utf8"}
operators:
  counter: {kind: aggregate, input: in, key: [user], config: {aggregates: [{fn: count, as: n}]}}
sinks:
  out: {topic: out, input: counter, format: json, key: user}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s.weir(2, "pipeline", "apply", file)
	const users, each = 16, 5
	var lines strings.Builder
	for i := range users * each {
		fmt.Fprintf(&lines, "{\"user\":\"u%d\"}\n", i%users)
	}
	in := filepath.Join(s.Dir, "in.jsonl")
	if err := os.WriteFile(in, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	// counted waits until every user has the given count.
	counted := func(controller, times int) {
		t.Helper()
		ctx := within(t, patience)
		for {
			out, there := s.weir(controller, "topic", "read", "out", "--from", "start", "--until-end"), 0
			for u := range users {
				if strings.Count(out, fmt.Sprintf(`{"user":"u%d","n":%d}`, u, times)) == 1 {
					there++
				}
			}
			if there == users {
				return
			}
			if pause(ctx, pollEvery) != nil {
				t.Fatalf("%d of %d users have been seen %d times:\n%s", there, users, times, out)
			}
		}
	}
	s.weir(0, "topic", "publish", "in", "--file", in, "--key", "user")
	counted(0, each)
	reader := strings.TrimSpace(s.weir(0, "token", "create", "--role", "read"))
	for _, w := range s.Workers {
		if status, text := s.metrics(w, reader); status != http.StatusOK || !strings.Contains(text, `weir_operator_records_in_total{`) {
			t.Errorf("%s: its metrics are status %d, and tell of no records: %.300s", w.Name, status, text)
		}
		if status, _ := s.metrics(w, "nobody's"); status != http.StatusUnauthorized {
			t.Errorf("%s: its metrics are for everybody: status %d", w.Name, status)
		}
	}
	next := 0
	for i, url := range s.URLs {
		for _, c := range known {
			if c.URL == url && c.Leader {
				s.Controllers[i].Kill()
				next = (i + 1) % len(s.URLs)
			}
		}
	}
	s.weir(next, "topic", "publish", "in", "--file", in, "--key", "user")
	counted(next, 2*each)
	if status := s.weir(next, "pipeline", "status", "counts"); !strings.Contains(status, "0 restarts") {
		t.Errorf("a change of leader is no failure of a job:\n%s", status)
	}
}
