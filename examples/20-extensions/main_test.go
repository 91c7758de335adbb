package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/store/state"
)

// asWeir makes the test binary act as the custom build, so that the test does not have to link a second binary.
const asWeir = "EXAMPLE_AS_WEIR"

func TestMain(m *testing.M) {
	if os.Getenv(asWeir) != "" {
		open := weir.StateBackend
		weir.StateBackend = func(o state.Options, builtin func() (state.Backend, error)) (state.Backend, error) {
			b, err := open(o, builtin)
			fmt.Fprintf(os.Stderr, "opened %T\n", b)
			return b, err
		}
		main()
	}
	os.Exit(m.Run())
}

// The script writes the first prime of each remainder, which requires state.
const script = `SET 'pipeline.name' = 'first';
CREATE TABLE primes (n BIGINT, seen AS PROCTIME()) WITH ('connector' = 'primes', 'below' = '%d');
CREATE TABLE output (n BIGINT) WITH ('connector' = 'spool', 'directory' = '%s');
INSERT INTO output SELECT n FROM (
  SELECT n, ROW_NUMBER() OVER (PARTITION BY MOD(n, %d) ORDER BY seen) AS position FROM primes) WHERE position = 1;`

func TestCustomBuildSurvivesACrash(t *testing.T) {
	const below, modulus = 300_000, 9973
	want, composite, seen := map[string]int{}, make([]bool, below), map[int]bool{}
	for n := 2; n < below; n++ {
		if composite[n] {
			continue
		}
		for m := 2 * n; m < below; m += n {
			composite[m] = true
		}
		if !seen[n%modulus] {
			seen[n%modulus], want[fmt.Sprintf(`{"n":%d}`, n)] = true, 1
		}
	}

	setup := newSetup(t)
	out := t.TempDir()
	server, err := setup.Start(t.Context(), "WEIR_FAILPOINT=sink.published:1:kill")
	check(t, err)
	defer server.Kill()
	_, _ = setup.Weir(t.Context(), strings.NewReader(fmt.Sprintf(script, below, out, modulus)), "pipeline", "apply", "-") // the crash can interrupt it
	select {
	case <-server.Ended():
	case <-time.After(2 * time.Minute):
		log, _ := os.ReadFile(setup.LogPath())
		t.Fatalf("the server did not reach the failpoint:\n%s", log)
	}
	server, err = setup.Start(t.Context())
	check(t, err)
	defer server.Kill()
	_, err = e2e.NewClient(setup.URL()).AwaitState(t.Context(), "first", "finished")
	check(t, err)

	got := spooled(t, out)
	if !maps.Equal(got, want) {
		t.Errorf("the %d distinct rows differ from the %d rows of a sieve", len(got), len(want))
	}
	if log, _ := os.ReadFile(setup.LogPath()); !strings.Contains(string(log), "opened *mapstate.backend") {
		t.Errorf("the server did not use the custom backend:\n%s", log)
	}

	// Of the 1,229 primes below 10,000, 306 end in 1 and 303 in 9.
	printed, err := setup.Weir(t.Context(), nil, "run", "digits.sql", "--output", "-")
	check(t, err)
	for _, row := range []string{`"digit":1,"primes":306`, `"digit":9,"primes":303`} {
		if !strings.Contains(printed, row) {
			t.Errorf("weir run did not print %s:\n%s", row, printed)
		}
	}
}

func newSetup(t *testing.T) e2e.Setup {
	t.Setenv(asWeir, "1")
	binary, err := os.Executable()
	check(t, err)
	setup, err := e2e.NewSetup(binary, t.TempDir())
	check(t, err)
	return setup
}

// spooled counts the rows in a spool directory.
func spooled(t *testing.T, dir string) map[string]int {
	rows := map[string]int{}
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	check(t, err)
	for _, name := range files {
		text, err := os.ReadFile(name)
		check(t, err)
		for line := range strings.FieldsSeq(string(text)) {
			rows[line]++
		}
	}
	return rows
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
