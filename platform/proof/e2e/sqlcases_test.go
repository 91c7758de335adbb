package e2e

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// sqlCaseSampling selects one case in this many, by a hash of its name.
const sqlCaseSampling = 6

// sqlCase is a streaming query from platform/plan/sqlfile/testdata/cases with the DDL of its tables.
type sqlCase struct{ name, tables, query string }

// sampleSQLCases returns cases that consist of one query whose result does not depend on the parallelism.
func sampleSQLCases(t *testing.T) (sample []sqlCase) {
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, "platform", "plan", "sqlfile", "testdata", "cases")
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(string(text), "${tables}", filepath.Join(dir, "tables"))
	}
	for _, group := range []string{"aggregates", "collections", "conditional", "joins", "match", "nulls", "random", "ranking", "sets", "subqueries", "windows"} {
		paths, err := filepath.Glob(filepath.Join(dir, group, "*.case"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			c := sqlCase{name: group + "/" + strings.TrimSuffix(filepath.Base(path), ".case")}
			head, rest, _ := strings.Cut(read(path), "== sql\n")
			query, answers, _ := strings.Cut(rest, "\n==")
			c.query = strings.TrimSuffix(strings.TrimSpace(query), ";")
			streams := strings.Contains(answers, " both\n") || strings.Contains(answers, " streaming\n")
			if crc32.ChecksumIEEE([]byte(c.name))%sqlCaseSampling != 0 || !streams || strings.Contains(answers, `"refused"`) ||
				strings.Contains(c.query, ";") || strings.Contains(head, "parallelism: 1") || strings.Contains(head, "slip: ") {
				continue
			}
			for line := range strings.Lines(head) {
				if tables, ok := strings.CutPrefix(strings.TrimSpace(line), "tables: "); ok {
					for table := range strings.SplitSeq(tables, ", ") {
						c.tables += read(filepath.Join(dir, "tables", table+".sql"))
					}
				}
			}
			sample = append(sample, c)
		}
	}
	return sample
}

// Each query runs as a materialized view on two worker processes with state on disk. The expected rows come from the
// same query in one task, which the sqlfile package compares with Flink's results.
func TestSQLCasesGiveTheSameResultOnTwoWorkersWithStateOnDisk(t *testing.T) {
	testseed.SkipUnlessFull(t)
	s, err := NewSetup(built.binary, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s.Args = []string{"--role", "controller,gateway"}
	server, err := s.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	for _, name := range []string{"a", "b"} {
		if err := worker(t, s, name, "", "--slots", "1").Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	sample := sampleSQLCases(t)
	if len(sample) < 30 {
		t.Fatalf("the sample has only %d cases", len(sample))
	}
	// result runs a case as a view until its input ends, and returns the view's sorted rows.
	result := func(t *testing.T, c sqlCase, parallelism int, backend string) []string {
		t.Helper()
		weir := func(stdin string, args ...string) string {
			t.Helper()
			out, err := s.Weir(within(t, patience), strings.NewReader(stdin), args...)
			if err != nil {
				t.Fatal(err)
			}
			return out
		}
		weir(fmt.Sprintf("SET 'pipeline.name' = 'sample'; SET 'parallelism.default' = '%d'; SET 'state.backend.type' = '%s';\n"+
			"SET 'execution.checkpointing.interval' = '100 ms';\n%sCREATE MATERIALIZED VIEW sampled AS %s;\n",
			parallelism, backend, c.tables, c.query), "pipeline", "apply", "-")
		defer weir("", "pipeline", "delete", "sample")
		if _, err := NewClient(s.URL()).AwaitState(within(t, patience), "sample", "finished"); err != nil {
			t.Fatal(err)
		}
		return slices.Sorted(strings.Lines(weir("", "sql", "-o", "json", "-e", "SELECT * FROM sampled")))
	}
	for _, c := range sample {
		t.Run(c.name, func(t *testing.T) {
			if got, want := result(t, c, 2, "disk"), result(t, c, 1, "memory"); !slices.Equal(got, want) {
				t.Errorf("two workers returned\n%s\none task returned\n%s", strings.Join(got, ""), strings.Join(want, ""))
			}
		})
	}
}
