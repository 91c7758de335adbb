package sqlfile_test

import (
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

var million = flag.Bool("million", false, "ask Nexmark's queries over a million events instead of 100,000")

// The queries of examples/06-nexmark are compared with results that standalone programs computed. At the quick size, each
// query runs with one of the parallelisms.
func TestNexmarkResultsAreCorrect(t *testing.T) {
	for i, tasks := range []string{"1", "3"} {
		t.Run(tasks, func(t *testing.T) {
			nexmark(t, tasks, func(query int) bool { return *million || (i+query)%testseed.Size(2, 1) == 0 })
		})
	}
}

func nexmark(t *testing.T, tasks string, selected func(query int) bool) {
	folder, expected, events := filepath.Join("..", "..", "..", "examples", "06-nexmark"), "expected.txt", "100000"
	if *million {
		expected, events = "expected-1m.txt", "1000000"
	}
	answers, err := os.ReadFile(filepath.Join(folder, expected))
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range slices.Collect(strings.Lines(string(answers))) {
		if !selected(i) {
			continue
		}
		var name, digest string
		var rows int
		if _, err := fmt.Sscan(line, &name, &rows, &digest); err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(folder, name+".sql"))
			if err != nil {
				t.Fatal(err)
			}
			sql := "SET 'parallelism.default' = '" + tasks + "';\n" + strings.NewReplacer("'100000'", "'"+events+"'", "'bids/'", "'"+t.TempDir()+"/'").Replace(string(text))
			if name == "q12" { // all rows fall into one processing-time window
				clock = func() time.Time { return time.Date(2026, 1, 1, 0, 0, 3, 0, time.UTC) }
				defer func() { clock = time.Now }()
			}
			if before, _, writes := strings.Cut(sql, "INSERT INTO kept"); writes {
				if _, err := runInto(t, sql, &result{}); err != nil {
					t.Fatal(err)
				}
				sql = before + "SELECT * FROM kept;"
			}
			got, err := runInto(t, sql, &result{counts: map[string]int{}})
			if err != nil {
				t.Fatal(err)
			}
			n, sum, one := 0, uint64(0), ""
			for row, times := range got.counts {
				h := fnv.New64a()
				h.Write([]byte(row))
				n, sum = n+times, sum+uint64(times)*h.Sum64()
				if times != 0 {
					one = row
				}
			}
			if n != rows || fmt.Sprintf("%016x", sum) != digest || len(got.dead) > 0 {
				t.Errorf("%d rows of %016x, want %d of %s; one of them is %.300s; dead letters: %.300v", n, sum, rows, digest, one, got.dead)
			}
		})
	}
}

// plainText formats a row like the expected results: times in milliseconds, \N for NULL.
func plainText(b *batch.Batch, row int) string {
	var out []string
	for i := range b.Columns {
		switch c := &b.Columns[i]; {
		case c.Null(row):
			out = append(out, `\N`)
		case c.Type.Kind == schema.DateTime || c.Type.Kind == schema.Timestamp:
			out = append(out, strconv.FormatInt(c.IntAt(row)/1000, 10))
		default:
			out = append(out, string(scalar.AppendText(nil, c, row)))
		}
	}
	return strings.Join(out, "|")
}

// Measures planning from the script to the job graph.
func BenchmarkPlan(b *testing.B) {
	files, err := filepath.Glob(filepath.Join("..", "..", "..", "examples", "06-nexmark", "q*.sql"))
	if err != nil || len(files) == 0 {
		b.Fatal("there are no queries", err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			b.Fatal(err)
		}
		b.Run(strings.TrimSuffix(filepath.Base(path), ".sql"), func(b *testing.B) {
			for b.Loop() {
				script, problems := sqlfile.Parse("test", string(text), nil)
				if len(problems) > 0 {
					b.Fatal(problems[0])
				}
				if _, problems := planner.Make(script.File, world{}); len(problems) > 0 {
					b.Fatal(problems[0])
				}
			}
		})
	}
}
