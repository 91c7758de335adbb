package e2e

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// ownProcess is a user's deployment of a script.
type ownProcess struct {
	t                     *testing.T
	w                     *world
	root, script, address string
	source                []byte
	cmd                   *exec.Cmd
}

const processToken = "a-token"

// newOwnProcess starts a server with the token and two topics, and copies a script. It does not start the process.
func newOwnProcess(t *testing.T, name string) *ownProcess {
	p := &ownProcess{t: t, w: alone(t), script: filepath.Join(t.TempDir(), name)}
	t.Cleanup(p.kill)
	var err error
	p.root, err = Root()
	p.must(err)
	p.address, err = freeAddress()
	p.must(err)
	p.source, err = os.ReadFile(filepath.Join("testdata/process", name))
	p.must(err)
	p.must(os.WriteFile(p.script, p.source, 0o600))
	p.w.topic(t, "clicks", 1)
	p.w.topic(t, "results", 1)
	p.weir(processToken, "secret", "set", "token")
	return p
}

func (p *ownProcess) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *ownProcess) weir(input string, args ...string) string {
	p.t.Helper()
	out, err := p.w.setup.Weir(p.t.Context(), strings.NewReader(input), args...)
	p.must(err)
	return out
}

// until repeats a command until its output contains a text.
func (p *ownProcess) until(want string, args ...string) {
	p.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		got, err := p.w.setup.Weir(p.t.Context(), nil, args...)
		if strings.Contains(got, want) {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("%v: got %q and %v, want %q", args, got, err, want)
		}
	}
}

// apply deploys the pipeline "count", with further settings and the options of its operator.
func (p *ownProcess) apply(settings, options string) {
	p.t.Helper()
	pipeline := filepath.Join(filepath.Dir(p.script), "count.yaml")
	p.must(os.WriteFile(pipeline, fmt.Appendf(nil, `pipeline: count
module: %s
process: {url: "http://%s", token: "${secret:token}"}
%s
sources: {clicks: {topic: clicks, format: json, columns: "id:int64,user:int64"}}
operators: {count: {function: count, input: clicks%s}}
sinks: {results: {topic: results, input: count, format: json}}
`, filepath.Base(p.script), p.address, settings, options), 0o600))
	p.weir("", "pipeline", "apply", pipeline)
}

func (p *ownProcess) restart(token string) {
	p.t.Helper()
	p.kill()
	p.cmd = exec.Command("node", filepath.Join(p.root, "sdk/typescript/src/serve/main.js"))
	if filepath.Ext(p.script) == ".py" {
		p.cmd = exec.Command("python3", "-B", "-m", "weir.serve")
	}
	p.cmd.Args = append(p.cmd.Args, p.script, "--listen", p.address)
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), "WEIR_FUNCTION_TOKEN="+token, "PYTHONPATH="+filepath.Join(p.root, "sdk/python/src")), os.Stderr
	output, err := p.cmd.StdoutPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(output).ReadString('\n')
	}
	p.must(err)
}

func (p *ownProcess) kill() {
	if p.cmd != nil && p.cmd.Process != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	}
}

func TestAFunctionInAProcessIsCorrectThroughKillsOfEitherSide(t *testing.T) {
	for tool, script := range map[string]string{"python3": "count.py", "node": "count.ts"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath(tool); err != nil && os.Getenv("CI") == "" {
				t.Skip(tool + " is missing")
			}
			killEitherSide(t, script)
		})
	}
}

func killEitherSide(t *testing.T, name string) {
	const users, rounds, perRound = 7, 8, 3000
	p := newOwnProcess(t, name)
	w, weir, until, must := p.w, p.weir, p.until, p.must
	published := 0
	publish := func(count int, more string) {
		var rows strings.Builder
		for range count {
			fmt.Fprintf(&rows, `{"id":%d,"user":%d}`+"\n", published, published%users)
			published++
		}
		weir(rows.String()+more, "topic", "publish", "clicks")
	}
	// The number of users is odd, so the IDs of a user alternate in parity.
	check := func() {
		t.Helper()
		until(fmt.Sprintf("\n%d,%[1]d,%[1]d\n", published), "sql", "-o", "csv", "-e", fmt.Sprintf(`
CREATE TABLE r (id BIGINT, total BIGINT, of_parity BIGINT) WITH ('connector' = 'topic', 'topic' = 'results', 'format' = 'json');
SELECT COUNT(*), COUNT(DISTINCT id), COUNT(*) FILTER (WHERE total = id / %d + 1 AND of_parity = id / %d + 1) FROM r`, users, 2*users))
	}
	apply := func() { p.apply("parallelism: 2", ", call_timeout: 2s") }
	apply()

	p.restart("another")
	publish(10, "")
	until("the token is not in WEIR_FUNCTION_TOKEN", "why", "count")

	p.restart(processToken)
	for r, round := rand.New(rand.NewPCG(testseed.Next(t), 0)), 0; round < rounds; round++ {
		publish(perRound, "")
		time.Sleep(time.Duration(r.IntN(60)) * time.Millisecond)
		if round%3 == 2 {
			w.process.Kill()
			var err error
			w.process, err = w.setup.Start(t.Context())
			must(err)
		} else {
			p.restart(processToken)
		}
	}
	publish(20, `{"id":-1,"user":0}`+"\n")
	check()
	until("exited with status 3", "deadletter", "list", "count", "-o", "json")
	publish(0, `{"id":-2,"user":0}`+"\n")
	until("raise call_timeout", "deadletter", "list", "count", "-o", "json")
	if letters := weir("", "deadletter", "list", "count", "-o", "json"); strings.Count(letters, `"reason"`) != 2 {
		t.Errorf("got the dead letters %s", letters)
	}

	// The process gains a state before the pipeline does.
	edited := strings.NewReplacer("    total: int = 0\n", "    total: int = 0\n    added: int = 0\n", `{ total: "int64" }`, `{ total: "int64", added: "int64" }`)
	must(os.WriteFile(p.script, []byte(edited.Replace(string(p.source))), 0o600))
	p.restart(processToken)
	publish(20, "")
	_, err := w.client.Await(within(t, patience), "count", "to report the change", func(s *weirv1.PipelineStatus) bool {
		return strings.Contains(s.String(), "does not match the pipeline")
	})
	must(err)
	apply()
	check()
}

func TestASuspendedHandlerFollowsItsProcessToAnotherAddress(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil && os.Getenv("CI") == "" {
		t.Skip("python3 is missing")
	}
	requested, moved := make(chan struct{}, 100), make(chan struct{})
	gate := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requested <- struct{}{}
		select {
		case <-moved:
		case <-r.Context().Done():
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(gate.Close)
	endpoints := fmt.Sprintf(`endpoints: {gate: {url: %q}}`, gate.URL)
	p := newOwnProcess(t, "gated.py")
	p.restart(processToken)
	p.apply(endpoints, "")
	p.weir(`{"id":41,"user":1}`, "topic", "publish", "clicks")
	select {
	case <-requested:
	case <-time.After(patience):
		t.Fatal("the endpoint has received no request")
	}

	var err error
	p.address, err = freeAddress()
	p.must(err)
	p.apply(endpoints, "")
	p.restart(processToken)
	close(moved)
	p.until(`"id":42`, "topic", "read", "results", "--from", "start", "--until-end")
}

func TestAScalarFunctionInAProcessServesQueriesAndSurvivesAChangeOfItsCode(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil && os.Getenv("CI") == "" {
		t.Skip("python3 is missing")
	}
	p := newOwnProcess(t, "scale.py")
	p.restart(processToken)
	script := filepath.Join(filepath.Dir(p.script), "totals.sql")
	p.must(os.WriteFile(script, fmt.Appendf(nil, `CREATE FUNCTION scale AS 'scale.py#scale' WITH ('process.url' = 'http://%s', 'process.token' = '${secret:token}');
CREATE TABLE clicks (id INT PRIMARY KEY NOT ENFORCED, n BIGINT) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');
CREATE MATERIALIZED VIEW total AS SELECT SUM(scale(n)) AS n FROM clicks;`, p.address), 0o600))
	p.weir("", "pipeline", "apply", script)
	p.weir(`{"id":1,"n":1000}`, "topic", "publish", "clicks")
	p.until(`"n":2000}`, "sql", "-o", "json", "-e", "SELECT n FROM total")

	p.must(os.WriteFile(p.script, []byte(strings.Replace(string(p.source), "* 2", "* 3", 1)), 0o600))
	p.restart(processToken)
	p.weir(`{"id":1,"n":100}`, "topic", "publish", "clicks")
	p.until(`"n":300}`, "sql", "-o", "json", "-e", "SELECT n FROM total")
	p.until(`"n":900}`, "sql", "-o", "json", "-e", "CREATE FUNCTION scale AS 'scale#scale'; SELECT scale(n) AS n FROM total")
}
