package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

const changesTable = "CREATE TABLE v0 (k BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'json');\n"

func writeProject(tb testing.TB, dir string, files map[string]string) {
	files["weir-project.yaml"] = "project: bench\nfiles: ['*.sql']\ntopics: {changes: {partitions: 1}}"
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			tb.Fatal(err)
		}
	}
}

func benchWeir(b *testing.B, w *world, args ...string) {
	if out, err := w.setup.Weir(b.Context(), nil, args...); err != nil {
		b.Fatal(out, err)
	}
}

// BenchmarkProjectDiff measures weir diff after an edit on which all objects of a deployed project depend. In the shape "mixed",
// every fifth object is a materialized view.
func BenchmarkProjectDiff(b *testing.B) {
	for _, shape := range []string{"chain", "mixed"} {
		for _, objects := range []int{50, 500} {
			b.Run(fmt.Sprint(shape, "/", objects), func(b *testing.B) {
				w, dir := benchWorld(b, "--slots", "512"), b.TempDir()
				write := func(least int) {
					files := map[string]string{"v1.sql": changesTable + fmt.Sprintf("CREATE VIEW v1 AS SELECT k, v FROM v0 WHERE v > %d", least)}
					for i := 2; i < objects; i++ {
						text := fmt.Sprintf("CREATE VIEW v%d AS SELECT k, v FROM v%d WHERE k <> %[1]d", i, i-1)
						if shape == "mixed" && i%5 == 0 {
							text = fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS SELECT k, SUM(v) AS v FROM v%d GROUP BY k", i, i-1)
						} else if shape == "mixed" && i%5 == 1 {
							text = fmt.Sprintf("CREATE VIEW v%d AS SELECT k, v FROM v1", i)
						}
						files[fmt.Sprintf("v%d.sql", i)] = text
					}
					writeProject(b, dir, files)
				}
				write(0)
				benchWeir(b, w, "apply", dir)
				write(1)
				for b.Loop() {
					benchWeir(b, w, "diff", dir)
				}
			})
		}
	}
}

// BenchmarkProjectSwitch rebuilds ten pipelines while 1,000 records per second arrive, and reports the longest time for which the
// result of one of them did not change.
func BenchmarkProjectSwitch(b *testing.B) {
	w, dir := benchWorld(b, "--slots", "512"), b.TempDir()
	write := func(n int) {
		files := map[string]string{"schema.sql": changesTable + fmt.Sprintf("CREATE VIEW input AS SELECT k, v FROM v0 WHERE k <> %d", -n)}
		for i := range 10 {
			files[fmt.Sprintf("p%d.sql", i)] = fmt.Sprintf("CREATE MATERIALIZED VIEW p%d AS SELECT COUNT(*) AS n, SUM(v) AS total FROM input", i)
		}
		writeProject(b, dir, files)
	}
	write(0)
	benchWeir(b, w, "apply", dir)
	done, longest := make(chan struct{}), make(chan time.Duration)
	running := func() bool {
		select {
		case <-done:
			return false
		default:
			return true
		}
	}
	var publisher sync.WaitGroup
	defer publisher.Wait()
	publisher.Go(func() { sendChanges(b, w, running) })
	go func() {
		var pause time.Duration
		seen, since := map[int]string{}, map[int]time.Time{}
		for i := 0; running(); i = (i + 1) % 10 {
			time.Sleep(5 * time.Millisecond)
			if rows, err := sqlOverHTTP(w.setup.URL(), fmt.Sprintf("SELECT n FROM p%d", i)); err == nil && strings.Join(rows, "") != seen[i] {
				seen[i], since[i] = strings.Join(rows, ""), time.Now()
			} else if seen[i] != "" {
				pause = max(pause, time.Since(since[i]))
			}
		}
		longest <- pause
	}()
	for n := 1; b.Loop(); n++ {
		write(n)
		benchWeir(b, w, "apply", dir)
		time.Sleep(2 * time.Second) // the rebuilt pipelines have to resume
	}
	close(done)
	b.ReportMetric((<-longest).Seconds(), "s-pause")
}
