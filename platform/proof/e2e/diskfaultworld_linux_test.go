package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// faultTopics are the names and the flags of the topics. The size limit gives small blocks, and is not reached.
var faultTopics = [][]string{
	{"plain", "--partitions", "1", "--layout", "records", "--max-bytes", "127000"},
	{"spread", "--partitions", "4"},
	{"tiered", "--partitions", "1", "--local-age", "1s"},
}

// faultWorld has topics of distinct numbers, a view of the sum of each, and the stream of a plain NATS client.
type faultWorld struct {
	*testing.T
	rng     *rand.Rand
	members []*Member
	env     []string // of the CLI
	victim  int
	file    string // that has the fault
	// restarts means that the victim can exit with the cause at any time, and is then started again.
	restarts bool
	queue    *plainQueue

	last         int              // the highest number that was sent
	acknowledged map[string][]int // by topic
}

var unreachablePeer = regexp.MustCompile(`.*connection refused.*\n`)

func newFaultWorld(t *testing.T, rng *rand.Rand, servers int) *faultWorld {
	w, dir := &faultWorld{T: t, rng: rng, victim: rng.IntN(servers), acknowledged: map[string][]int{}}, t.TempDir()
	if servers == 1 {
		s, err := NewSetup(built.binary, dir)
		w.must(err)
		w.members = []*Member{{Name: "server", Binary: built.binary, Log: s.LogPath(), Args: []string{"server", "--data-dir", s.DataDir(), "--listen", s.Listen, "--nats-listen", s.NATSListen}}}
		w.queue = newPlainQueue(s.NATSListen, servers)
		w.env = []string{"WEIR_SERVER=" + s.URL()}
	} else {
		c, err := NewThreeServers(ClusterSetup{Binary: built.binary, Dir: dir, Slots: 4, BlobURL: "file://" + filepath.Join(dir, "bucket")})
		w.must(err)
		w.members, w.queue = c.Controllers, newPlainQueue(c.NATSURL, servers, natsLogin(c.trust, c.Token)...)
		w.env = []string{"WEIR_SERVER=" + strings.Join(c.URLs, ","), "WEIR_TOKEN=" + c.Token, "WEIR_TLS_CA=" + filepath.Join(dir, "files", "ca.pem")}
	}
	t.Cleanup(func() {
		for _, m := range w.members {
			if m.Kill(); t.Failed() {
				log, _ := os.ReadFile(m.Log)
				log = unreachablePeer.ReplaceAll(log, nil)
				t.Logf("%s:\n%s", m.Name, log[max(len(log)-6000, 0):])
			}
		}
	})
	w.must(startAll(t.Context(), w.members))
	script := ""
	for _, topic := range faultTopics {
		w.eventually("topic "+topic[0], func() error {
			_, err := w.weir("", append([]string{"topic", "create", "--if-not-exists"}, topic...)...)
			return err
		})
		script += fmt.Sprintf("%s CREATE MATERIALIZED VIEW %s_sum AS SELECT SUM(n) AS s FROM %[2]s;\n", faultTable(topic[0]), topic[0])
	}
	file := filepath.Join(dir, "sums.sql")
	w.must(os.WriteFile(file, []byte(script), 0o600))
	w.eventually("the pipeline", func() error { _, err := w.weir("", "pipeline", "apply", file); return err })
	w.eventually("the plain stream", func() error { return w.queue.create(t.Context()) })
	w.publish()
	w.publish()
	w.requireResults()
	return w
}

func faultTable(topic string) string {
	return fmt.Sprintf("CREATE TABLE %s (n BIGINT) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');", topic)
}

func (w *faultWorld) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *faultWorld) dataDir() string { return w.members[w.victim].Flag("--data-dir") }

func (w *faultWorld) weir(input string, args ...string) (string, error) {
	return w.weirWithin(patience, input, args...)
}

func (w *faultWorld) weirWithin(limit time.Duration, input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(w.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, built.binary, args...)
	var out, problems strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(os.Environ(), w.env...), strings.NewReader(input), &out, &problems
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("weir %s: %w: %s%s", strings.Join(args, " "), err, problems.String(), out.String()[max(out.Len()-4000, 0):])
	}
	return out.String(), nil
}

// errWrong marks a result that is never acceptable.
var errWrong = errors.New("wrong result")

func (w *faultWorld) eventually(what string, try func() error) {
	w.Helper()
	for begin := time.Now(); ; time.Sleep(4 * pollEvery) {
		if server := w.members[w.victim]; w.restarts && !server.Up() {
			w.requireCause(w.lastLog())
			w.must(server.Start(w.Context()))
		}
		err := try()
		if err == nil {
			return
		}
		if errors.Is(err, errWrong) || time.Since(begin) > patience {
			w.Fatalf("waiting for %s: %v", what, err)
		}
	}
}

func (w *faultWorld) tryPublish(topic []string, records int, limit time.Duration) error {
	var input strings.Builder
	var numbers []int
	for range records {
		w.last++
		numbers = append(numbers, w.last)
		fmt.Fprintf(&input, "{\"n\":%d,\"text\":%q}\n", w.last, strings.Repeat("x", 70))
	}
	_, err := w.weirWithin(limit, input.String(), "topic", "publish", topic[0])
	if err == nil {
		w.acknowledged[topic[0]] = append(w.acknowledged[topic[0]], numbers...)
	}
	return err
}

func (w *faultWorld) publish() {
	w.Helper()
	w.publishEach(100)
}

func (w *faultWorld) publishEach(records int) {
	w.Helper()
	for _, topic := range faultTopics {
		w.eventually("an acknowledgement", func() error { return w.tryPublish(topic, records, patience) })
	}
	w.eventually("a plain acknowledgement", func() error { return w.queue.publish(w.Context(), min(records, 20)) })
}

// check compares a topic with the acknowledged numbers, and a query and the view with the topic.
func (w *faultWorld) check(topic string) error {
	out, err := w.weir("", "topic", "read", topic, "--from", "start", "--until-end")
	if err != nil {
		return err
	}
	sum, acknowledged, stored := 0, 0, map[int]bool{}
	for line := range strings.Lines(out) {
		var record struct{ N int }
		if err := json.Unmarshal([]byte(line), &record); err != nil || record.N < 1 || record.N > w.last {
			return fmt.Errorf("%w: topic %s contains %q", errWrong, topic, line)
		}
		sum, stored[record.N] = sum+record.N, true
	}
	for _, n := range w.acknowledged[topic] {
		if acknowledged += n; !stored[n] {
			return fmt.Errorf("%w: topic %s lacks %d", errWrong, topic, n)
		}
	}
	for i, query := range []string{faultTable(topic) + " SELECT SUM(n) FROM " + topic, "SELECT s FROM " + topic + "_sum"} {
		out, err := w.weir("", "sql", "-o", "csv", "-e", query)
		if err != nil {
			return err
		}
		if !slices.Contains(strings.Fields(out), fmt.Sprint(sum)) {
			// A view can be behind, and a record without an acknowledgement can have arrived since the read.
			if err = fmt.Errorf("%s returned %q instead of %d", query, out, sum); i == 0 && !w.restarts && sum == acknowledged {
				return fmt.Errorf("%w: %w", errWrong, err)
			}
			return err
		}
	}
	return nil
}

func (w *faultWorld) checks() []func() error {
	checks := []func() error{func() error { return w.queue.consume(w.Context()) }}
	for _, topic := range faultTopics {
		checks = append(checks, func() error { return w.check(topic[0]) })
	}
	return checks
}

func (w *faultWorld) requireResults() {
	w.Helper()
	for _, check := range w.checks() {
		w.eventually("the right results", check)
	}
}

// stopsWithCause reports whether a reader or the pipeline fails. It requires the right results otherwise.
func (w *faultWorld) stopsWithCause() (stopped bool) {
	w.Helper()
	for _, check := range w.checks() {
		w.eventually("the right results or the cause", func() error {
			err := check()
			if err == nil || errors.Is(err, errWrong) {
				return err
			}
			status, _ := w.weir("", "pipeline", "status", "sums")
			if w.namesCause(err.Error()) || strings.Contains(status, "failed") && w.namesCause(status) {
				stopped, err = true, nil
			}
			return err
		})
	}
	if !stopped { // the pipeline may not have needed the file yet
		_, err := w.weir("", "doctor", "--full")
		stopped = err != nil && w.namesCause(err.Error())
	}
	return stopped
}

func (w *faultWorld) resume() {
	w.eventually("the pipeline to run", func() error {
		status, err := w.weir("", "pipeline", "status", "sums")
		if err == nil && strings.Contains(status, "failed") {
			_, err = w.weir("", "pipeline", "resume", "sums")
		}
		return err
	})
}

// namesCause reports whether a text names the damaged file, or the directory of a stream or of the catalog.
func (w *faultWorld) namesCause(text string) bool {
	dir := strings.TrimSuffix(filepath.Dir(w.file), "/msgs")
	return strings.Contains(text, filepath.Base(w.file)) || dir != w.dataDir() && strings.Contains(text, dir)
}

func (w *faultWorld) requireCause(text string) {
	w.Helper()
	if !w.namesCause(text) && !strings.Contains(text, "input/output error") {
		w.Fatalf("the server has stopped without naming the cause: %s", text)
	}
}

// lastLog returns the log of the victim's last process.
func (w *faultWorld) lastLog() string {
	log, err := os.ReadFile(w.members[w.victim].Log)
	w.must(err)
	return string(log[strings.LastIndex(string(log), "--- start"):])
}
