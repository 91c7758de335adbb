package metamorphic

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

var (
	caseCount   = flag.Int("cases", 0, "the number of cases, instead of the default of each test")
	searchTime  = flag.Duration("search", 0, "run consecutive seeds for this long")
	shrinkRuns  = flag.Int("shrink", 600, "the maximum number of runs that shrink a failure")
	maxFailures = flag.Int("failures", 1, "stop after this many failures")
	caseFiles   = flag.String("replay", "testdata/*.json", "the case files to run")
	hangTime    = flag.Duration("hang", 3*time.Minute, "end the process if a case in virtual time runs for this long")
	failureDir  = flag.String("save", os.TempDir(), "the directory for the case files of failures")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, and planning allocates much
	go watchMemory()
	os.Exit(m.Run())
}

// runner runs a case on a target, and reports the features that it has used.
type runner func(t *testing.T, c *scenario.Case, reached func(feature string)) *failure

// search runs the cases of consecutive seeds, and returns how often each feature was used.
func search(t *testing.T, target scenario.Target, cases, concurrency int, run runner) map[string]int {
	if *caseCount > 0 {
		cases = *caseCount
	}
	var mu sync.Mutex
	reached, started := map[string]int{}, 0
	reach := func(feature string) {
		mu.Lock()
		defer mu.Unlock()
		reached[feature]++
	}
	first, deadline := testseed.Next(t), time.Now().Add(*searchTime)
	next := func() (uint64, bool) {
		mu.Lock()
		defer mu.Unlock()
		started++
		return first + uint64(started-1), reached["failure"] < *maxFailures && (started <= cases || time.Now().Before(deadline))
	}
	var runs sync.WaitGroup
	for range concurrency {
		runs.Go(func() {
			for seed, ok := next(); ok; seed, ok = next() {
				c := scenario.Generate(seed, target, functions())
				runningCases.Store(c, target)
				f := run(t, c, reach)
				if describe(c, reach); f == unsupported {
					reach(f.symptom)
				} else if f != nil {
					reach("failure")
					report(t, target, c, f, run)
				}
				runningCases.Delete(c)
			}
		})
	}
	runs.Wait()
	t.Logf("%d cases, of which %d are unsupported; %d of %d results are empty",
		reached["case"], reached[unsupported.symptom], reached["empty result"], reached["result"])
	return reached
}

// describe reports the features of a case.
func describe(c *scenario.Case, reach func(string)) {
	reach("case")
	ev := c.Evaluator(scenario.Start.Add(3*scenario.Tick), functions())
	for _, q := range c.Queries {
		if reach("result"); len(ev.Rows(q.Relation)) == 0 {
			reach("empty result")
			continue
		}
		q.Relation.Walk(func(r *model.Relation) {
			for _, call := range r.Calls {
				reach(call.Function)
			}
			for _, t := range r.Types {
				reach(string(t.Kind))
			}
			for _, e := range r.Exprs {
				if i := slices.IndexFunc(functions().Templates, func(t scenario.Template) bool { return t.SQL == e.Template }); i >= 0 {
					reach(functions().Templates[i].Function)
				}
			}
		})
	}
}

// report shrinks a failure and saves its case file.
func report(t *testing.T, target scenario.Target, c *scenario.Case, f *failure, run runner) {
	budget := *shrinkRuns
	if strings.HasPrefix(f.symptom, "rejected") {
		budget = 0 // the smaller case could be one that is rightly rejected
	}
	c = scenario.Shrink(c, budget, func(smaller *scenario.Case) bool {
		again := run(t, smaller, func(string) {})
		if again == nil || again.symptom != f.symptom {
			return false
		}
		f = again
		return true
	})
	t.Error(save(target, c, f))
}

// save writes the case file of a failure, and returns its description.
func save(target scenario.Target, c *scenario.Case, f *failure) string {
	data, err := json.Marshal(c)
	path := filepath.Join(*failureDir, fmt.Sprintf("%s-%d.json", targetNames[target], c.Seed))
	if err == nil {
		err = os.WriteFile(path, append(data, '\n'), 0o644)
	}
	if err != nil {
		path = fmt.Sprintf("no file (%v)", err)
	}
	return fmt.Sprintf("seed %d, saved in %s: %s\n%s\n%s", c.Seed, path, f.symptom, f.details, summary(c))
}

// reportHang ends the process. Virtual time does not advance while an operator loops, and nothing can stop that operator.
func reportHang(c *scenario.Case) {
	debug.SetTraceback("all")
	panic(save(scenario.Worker, c, failf("hang", "the case has run for %v", *hangTime)))
}

var targetNames = map[scenario.Target]string{scenario.Worker: "worker", scenario.Server: "server", scenario.Reference: "reference"}

// summary returns a case as SQL, followed by its first steps.
func summary(c *scenario.Case) string {
	upstream, _ := c.UpstreamScript(names)
	lines := []string{fmt.Sprintf("%+v", c.Options), upstream + c.Script(names, c.Queries, c.Options.Spelling)}
	for _, step := range c.Steps {
		if step.Action != scenario.Publish {
			lines = append(lines, fmt.Sprint(step.Action, " ", step.N))
		}
		if step.Action == scenario.Edit {
			lines = append(lines, c.Script(names, step.Queries, 0))
		}
		for _, e := range step.Events {
			lines = append(lines, fmt.Sprintf("t%d delete=%t bad=%t %.200s", e.Table, e.Delete, e.Bad, model.Text(e.Row)))
		}
	}
	return strings.Join(lines[:min(len(lines), 30)], "\n")
}

func TestPipelinesOnAWorker(t *testing.T) {
	reached := search(t, scenario.Worker, testseed.Size(260, 450), 2, runOnWorker)
	if logCheckpoints(t, reached); !t.Failed() && *caseCount == 0 {
		runMissingFunctions(t, reached)
		checkCoverage(t, reached)
	}
}

func TestCaseFiles(t *testing.T) {
	paths, err := filepath.Glob(*caseFiles)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no case file matches %s: %v", *caseFiles, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			var c scenario.Case
			data, err := os.ReadFile(path)
			if err == nil {
				err = json.Unmarshal(data, &c)
			}
			if err != nil {
				t.Fatal(err)
			}
			run := runOnWorker
			if strings.HasPrefix(filepath.Base(path), targetNames[scenario.Server]) {
				run = startServer(t).run
			}
			if f := run(t, &c, func(string) {}); f != nil && f != unsupported {
				t.Errorf("%s\n%s\n%s", f.symptom, f.details, summary(&c))
			}
		})
	}
}
