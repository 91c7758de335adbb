package sqlfile_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// epochs stores the rows of a sink by the checkpoint that seals them. They count once it is committed.
type epochs struct {
	mu     sync.Mutex
	sealed map[uint64][]map[string]int
}

type epochSink struct {
	capture
	all  *epochs
	rows map[string]int
}

func (s *epochSink) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		sign := 1
		if k := b.Kind(b.Row(i)); k == batch.UpdateBefore || k == batch.Delete {
			sign = -1
		}
		s.rows[plainText(b, b.Row(i))] += sign
	}
	return nil
}

func (s *epochSink) Barrier(b element.Barrier) (operator.Snapshot, error) {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.all.sealed[b.ID] = append(s.all.sealed[b.ID], s.rows)
	s.rows = map[string]int{}
	return operator.Snapshot{}, nil
}

// gate lets readers fetch one portion at a time.
type gate struct {
	connector.Source
	permits chan struct{}
}

type gatedReader struct {
	connector.Reader
	permits chan struct{}
}

func (g gate) Open(ctx context.Context, s connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := g.Source.Open(ctx, s, after)
	return gatedReader{r, g.permits}, err
}

func (r gatedReader) Next(ctx context.Context) (connector.Fetch, error) {
	select {
	case <-r.permits:
		return r.Reader.Next(fetchsize.With(ctx, nil)) // a permit is for a full fetch
	case <-ctx.Done():
		return connector.Fetch{}, ctx.Err()
	}
}

// Queries return every row exactly once through kills, with another parallelism after each.
func TestQueriesAreExactThroughKillsAndOtherParallelism(t *testing.T) {
	const events = 30_000
	for _, name := range []string{"q4", "q5", "q7", "q8", "q11", "q17", "q18", "q20"} {
		t.Run(name, func(t *testing.T) {
			b, err := os.ReadFile(filepath.Join("..", "..", "..", "examples", "06-nexmark", name+".sql"))
			if err != nil {
				t.Fatal(err)
			}
			text := strings.ReplaceAll(string(b), "'events' = '100000'", fmt.Sprintf("'events' = '%d'", events))
			calm, err := runInto(t, text, &result{counts: map[string]int{}})
			if err != nil {
				t.Fatal(err)
			}
			seed := testseed.Next(t)
			synctest.Test(t, func(t *testing.T) { through(t, text, calm.counts, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

// The same holds for random queries over tables that arrive row by row.
func TestRandomQueriesAreExactThroughKills(t *testing.T) {
	folder := casesDir
	if *folders != "" {
		folder = *folders
	}
	scattered := t.TempDir()
	tables, err := filepath.Glob(filepath.Join(folder, "tables", "*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range tables {
		scatter(t, path, filepath.Join(scattered, strings.TrimSuffix(filepath.Base(path), ".jsonl")))
	}
	paths, err := filepath.Glob(filepath.Join(folder, "random", "*.case"))
	if err != nil || len(paths) == 0 {
		t.Fatal("there are no random cases", err)
	}
	for i, path := range paths[:testseed.Size((len(paths)+3)/4, len(paths))] {
		c := readCase(t, folder, path)
		var text strings.Builder
		for _, name := range strings.Split(c.keys["tables"], ", ") {
			b, err := os.ReadFile(filepath.Join(c.tables, name+".sql"))
			if err != nil {
				t.Fatal(err)
			}
			text.WriteString(strings.ReplaceAll(string(b), "${tables}/"+name+".jsonl", filepath.Join(scattered, name)+"/"))
		}
		text.WriteString(c.sql)
		for _, mode := range []string{"streaming", "batch"} {
			if c.answers[mode] == "" || mode == "batch" && i%2 == 1 { // half of them are enough
				continue
			}
			text := "SET 'execution.runtime-mode' = '" + mode + "';\n" + text.String()
			t.Run(c.name+"/"+mode, func(t *testing.T) {
				calm, err := runInto(t, text, &result{counts: map[string]int{}})
				if err != nil {
					t.Fatal(err)
				}
				seed := testseed.Next(t)
				synctest.Test(t, func(t *testing.T) { through(t, text, calm.counts, rand.New(rand.NewPCG(seed, 1))) })
			})
		}
	}
}

// scatter writes each row of a table into a file of its own.
func scatter(t *testing.T, table, folder string) {
	b, err := os.ReadFile(table)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(strings.TrimSpace(string(b)), "\n") {
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%03d.jsonl", i)), []byte(line+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func through(t *testing.T, text string, want map[string]int, r *rand.Rand) {
	all := &epochs{sealed: map[uint64][]map[string]int{}}
	permits := make(chan struct{})
	run := workertest.New(t, graphOf(t, text, 2), memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
		return killable(kind, all, permits)
	})
	run.WireEncoding = true
	run.Start()
	defer run.Worker.Close()
	got, kills := map[string]int{}, 0
	for ended := false; !ended; {
		for range 1 + r.IntN(4) {
			select {
			case permits <- struct{}{}:
			default:
			}
			synctest.Wait()
		}
		if f := run.Heard().Failures; len(f) > 0 {
			t.Fatal(f[0].Err)
		}
		if ended = run.Heard().Ended; ended || r.IntN(3) > 0 {
			id := run.Trigger()
			time.Sleep(time.Second) // virtual: an operator that emits all keys pauses while they are being restored
			synctest.Wait()
			if !run.Commit(id) {
				t.Fatalf("checkpoint %d is not acknowledged", id)
			}
			for _, rows := range all.sealed[id] {
				for row, n := range rows {
					if got[row] += n; got[row] == 0 {
						delete(got, row)
					}
				}
			}
			run.Notice()
			synctest.Wait()
			run.LastSeen = true
		}
		if !ended && r.IntN(3) == 0 {
			run.Kill()
			kills++
			run.SetGraph(graphOf(t, text, 1+r.IntN(4)))
			run.Start()
			synctest.Wait()
		}
	}
	maps.DeleteFunc(want, func(_ string, n int) bool { return n == 0 })
	if !maps.Equal(got, want) {
		t.Errorf("%d rows after %d kills, want %d", len(got), kills, len(want))
		shown := 0
		for row, n := range want {
			if got[row] != n && shown < 3 {
				t.Errorf("%.200s comes %d times, want %d", row, got[row], n)
				shown++
			}
		}
	}
}

func graphOf(t *testing.T, text string, parallelism int) *jobgraph.Graph {
	t.Helper()
	script, problems := sqlfile.Parse("test", text, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	script.File.Parallelism = parallelism
	plan, problems := planner.Make(script.File, world{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return plan.Graph
}

func killable(kind string, out *epochs, permits chan struct{}) (operator.Operator, error) {
	switch kind {
	case source.Kind:
		return source.New(source.Deps{Open: func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
			s, err := connectors.OpenSource(ctx, connectors.Environment{Namespace: "default"}, kind, options, rows)
			return gate{s, permits}, err
		}}), nil
	case sink.Kind:
		return &epochSink{all: out, rows: map[string]int{}}, nil
	}
	return registry.New(kind, registry.Deps{})
}
