package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

var (
	verifyRows  = flag.Int("verify-rows", 2000, "rows in the table that is verified")
	verifyKills = flag.Int("verify-kills", 2, "kills after the table has been repaired")
)

const verifiedSQL = `SET 'execution.checkpointing.interval' = '200 ms'; SET 'parallelism.default' = '2';
CREATE TABLE events (k BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE TABLE totals (k BIGINT, total BIGINT, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'postgres', 'url' = '%s', 'username' = '%s', 'password' = '${secret:db}', 'table' = '%s');
INSERT INTO totals SELECT k, SUM(v) FROM events GROUP BY k;
`

// Ten rows are altered while the other keys keep changing. Key k starts with the total k.
func TestVerifyRepairsATableAndStaysEqualThroughKills(t *testing.T) {
	db, w, rows := postgrestest.Shared(t), alone(t), *verifyRows
	table, file := db.Table(t, "k bigint PRIMARY KEY, total bigint"), filepath.Join(t.TempDir(), "totals.sql")
	weir := func(input string, args ...string) (string, error) {
		return w.setup.Weir(t.Context(), strings.NewReader(input), args...)
	}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	publish := func(n int, key func(i int) int) (string, error) {
		var lines strings.Builder
		for i := range n {
			fmt.Fprintf(&lines, "{\"k\":%d,\"v\":%[1]d}\n", key(i))
		}
		return weir(lines.String(), "topic", "publish", "events")
	}
	restart := func(env ...string) {
		w.process.Kill()
		p, err := w.setup.Start(t.Context(), env...)
		if w.process = p; p == nil {
			t.Fatal(err)
		}
	}
	expect := func(succeeds bool, want string, flags ...string) string {
		t.Helper()
		start := time.Now()
		out, err := weir("", append([]string{"pipeline", "verify", "totals"}, flags...)...)
		if out += fmt.Sprint(err); (err == nil) != succeeds || !strings.Contains(out, want) {
			t.Fatalf("want %q, got %s", want, out)
		}
		t.Logf("%s after %s", want, time.Since(start))
		return out
	}
	must(nil, os.WriteFile(file, fmt.Appendf(nil, verifiedSQL, db.URL(), postgrestest.Admin, table), 0o600))
	must(weir(postgrestest.Password, "secret", "set", "db"))
	must(weir("", "topic", "create", "events", "--partitions", "2"))
	must(weir("", "pipeline", "apply", file))
	must(publish(rows, func(i int) int { return i }))
	for ctx := within(t, time.Hour); db.Rows(t, "SELECT count(*) FROM "+table)[0] != strconv.Itoa(rows); {
		backoff.Sleep(ctx, 200*time.Millisecond+time.Duration(rows)*2*time.Microsecond)
		must(nil, ctx.Err())
	}
	db.Exec(t, "UPDATE "+table+" SET total = total + 1 WHERE k < 7; DELETE FROM "+table+" WHERE k IN (7, 8, 9)")
	correct := "SELECT count(*) FROM " + table + " WHERE k < 10 AND total = k"

	// The sink is idle, so only the repair reaches this failpoint, between its writes and its commit.
	must(weir("", "savepoint", "create", "totals")) // waits until the publication is recorded
	restart(failpoint.EnvVar + "=" + failpoint.SinkChunkPublished + ":1:kill")
	if out, err := weir("", "pipeline", "verify", "totals", "--repair"); err == nil || db.Rows(t, correct)[0] != "0" {
		t.Fatalf("a repair that was killed has changed the table: %s", out)
	}
	restart()

	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	writer.Go(func() {
		// Each write starts a process, so the long verifications of a large table get fewer of them.
		for backoff.Sleep(t.Context(), 200*time.Millisecond+time.Duration(rows)*time.Microsecond) {
			publish(100, func(int) int { return 10 + random.IntN(rows-10) }) // fails while the server is down
		}
	})
	out := expect(false, "different in 10 keys")
	if !strings.Contains(out, "exit status 8") {
		t.Fatalf("want exit code 8, got %s", out)
	}
	for k := range 10 {
		if !strings.Contains(out, fmt.Sprintf(`expected  {"k":%d,"total":%[1]d}`, k)) {
			t.Fatalf("key %d is not listed: %s", k, out)
		}
	}
	expect(true, "repaired 10 keys", "--repair")
	db.Await(t, correct, "10")
	places := []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPrepared, failpoint.SinkBeforePublish, failpoint.SinkPublished}
	for kill := range *verifyKills {
		restart(failpoint.EnvVar + "=" + places[kill%len(places)] + ":2:kill")
		select {
		case <-w.process.Ended():
		case <-within(t, 10*time.Minute).Done():
			t.Fatal("the failpoint was not reached")
		}
		restart()
		expect(true, "sink totals: equal")
	}
}
