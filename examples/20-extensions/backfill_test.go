package main

import (
	"fmt"
	"maps"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/proof/e2e"
)

const endlessScript = `SET 'pipeline.name' = 'endless'; SET 'execution.runtime-mode' = 'streaming'; SET 'execution.checkpointing.interval' = '100 ms';
CREATE TABLE primes (n BIGINT) WITH ('connector' = 'primes', 'below' = '1000000000000');
CREATE TABLE output (n BIGINT) WITH ('connector' = 'spool', 'directory' = '%s');
INSERT INTO output SELECT n FROM primes WHERE MOD(n, 1000) = 1;
CREATE MATERIALIZED VIEW total AS SELECT COUNT(*) AS n FROM primes WHERE MOD(n, 1000) = %d;`

// The backfill replaces the pipeline in the middle of its input. The view must then count the rows of the append-only sink,
// which must have no gap and no duplicate.
func TestACustomSourceCanBeBackfilled(t *testing.T) {
	setup, out := newSetup(t), t.TempDir()
	server, err := setup.Start(t.Context())
	check(t, err)
	defer server.Kill()
	weir := func(input string, args ...string) string {
		printed, err := setup.Weir(t.Context(), strings.NewReader(input), args...)
		check(t, err)
		return printed
	}
	await := func(what string, done func() bool) {
		for deadline := time.Now().Add(2 * time.Minute); !done(); time.Sleep(50 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("timed out waiting for %s:\n%s", what, weir("", "pipeline", "list"))
			}
		}
	}
	awaitMoreRows := func() {
		before := len(spooled(t, out))
		await("output", func() bool { return len(spooled(t, out)) > before })
	}
	weir(fmt.Sprintf(endlessScript, out, 3), "pipeline", "apply", "-")
	awaitMoreRows()
	weir(fmt.Sprintf(endlessScript, out, 1), "pipeline", "apply", "-", "--backfill")
	await("the cutover", func() bool { return !strings.Contains(weir("", "pipeline", "list"), "endless-next") })
	awaitMoreRows()
	client := e2e.NewClient(setup.URL())
	check(t, client.Stop(t.Context(), "endless"))
	_, err = client.AwaitState(t.Context(), "endless", "stopped")
	check(t, err)

	var count int
	_, err = fmt.Sscanf(weir("", "sql", "-e", "SELECT n FROM total", "--output", "json"), `{"n":%d}`, &count)
	check(t, err)
	want := map[string]int{}
	for n := int64(1); len(want) < count; n += 1000 {
		if big.NewInt(n).ProbablyPrime(0) {
			want[fmt.Sprintf(`{"n":%d}`, n)] = 1
		}
	}
	if got := spooled(t, out); !maps.Equal(got, want) {
		t.Errorf("the %d distinct rows of the sink are not the first %d primes that end in 001, once each", len(got), count)
	}
}
