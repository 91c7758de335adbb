package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// releasedGraphs runs the released planner on the release's own test inputs and writes the job graphs into dir.
func releasedGraphs(ctx context.Context, commit, source, dir string) error {
	const platform = `"github.com/weirstream/weir/platform/`
	if commit == firstRelease {
		return runInRelease(ctx, source, "graphs", dir, strings.NewReplacer(`"RELEASED/`, platform))
	}
	pipelineFile := platform + "plan/pipelinefile"
	if commit == secondRelease {
		pipelineFile = platform + "plan/planner/pipelinefile"
	}
	layout := strings.NewReplacer(`"RELEASED/planner/pipelinefile`, pipelineFile,
		`"RELEASED/connector`, platform+"record/connector", `"RELEASED/`, platform+"plan/", `"/planner/testdata"`, `"/plan/planner/testdata"`)
	if err := runInRelease(ctx, source, "graphs", dir, layout); err != nil {
		return err
	}
	return runInRelease(ctx, source, "sqlgraphs", dir, layout)
}

// runInRelease compiles testdata/NAME.go.txt inside the released source and stores its output as NAME.json in outDir.
func runInRelease(ctx context.Context, source, name, outDir string, layout *strings.Replacer) error {
	program, err := os.ReadFile(filepath.Join("testdata", name+".go.txt"))
	if err != nil {
		return err
	}
	dir := filepath.Join(source, "platform", name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(layout.Replace(string(program))), 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "run", "./platform/"+name)
	cmd.Dir = source
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("plan with the released planner: %w: %s", err, problems.String())
	}
	return os.WriteFile(filepath.Join(outDir, name+".json"), out, 0o644)
}

// plannerWorld contains the topics and modules of the released planner's tests.
type plannerWorld struct {
	Topics  []string
	Modules map[string]json.RawMessage
}

func (w *plannerWorld) Module(name string) (planner.Module, bool) {
	m, err := manifest.Parse(w.Modules[name])
	return planner.Module{Name: name, Digest: strings.Repeat("ab", 32), Manifest: m}, err == nil
}

func (w *plannerWorld) ModuleNames() (names []string) {
	for name := range w.Modules {
		names = append(names, name)
	}
	return names
}

func (w *plannerWorld) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Namespace: "default", Name: name, Partitions: 4}, slices.Contains(w.Topics, name)
}

func (w *plannerWorld) HasSecret(name string) bool { return name == "nothing" }

func (w *plannerWorld) TopicNames() []string { return w.Topics }

// A graph's digest determines whether an applied file is unchanged, and its IDs identify state. Both the files and the
// graphs therefore come from the release.
func TestReleasedPipelinesKeepTheirJobGraphs(t *testing.T) {
	eachCommit(t, releasedCommits(t), comparePipelineGraphs)
}

// readGraphs decodes the job graphs that a release planned, from its recording.
func readGraphs(t *testing.T, commit, name string, into any) {
	t.Helper()
	text, err := readCompressed(recording(commit, name+".zst"))
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func comparePipelineGraphs(t *testing.T, commit string) {
	var golden struct {
		World     *plannerWorld
		Pipelines []struct{ Name, File, Graph string }
	}
	readGraphs(t, commit, "graphs.json", &golden)
	if len(golden.Pipelines) < 15 {
		t.Fatalf("only %d pipelines of the release were planned", len(golden.Pipelines))
	}
	for _, p := range golden.Pipelines {
		t.Run(p.Name, func(t *testing.T) {
			f, problems := pipelinefile.Parse([]byte(p.File))
			if len(problems) > 0 {
				t.Fatalf("the file is refused: %v", problems)
			}
			plan, problems := planner.Make(f, golden.World)
			if len(problems) > 0 {
				t.Fatalf("the file is refused: %v", problems)
			}
			sameGraph(t, plan.Graph, p.Graph)
		})
	}
}

// sameGraph compares a job graph with its released encoding and shows the first difference.
func sameGraph(t *testing.T, graph *jobgraph.Graph, want string) {
	t.Helper()
	got, err := jobgraph.Encode(graph)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) == want {
		return
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	at = max(0, at-60)
	t.Errorf("the job graph differs\n got …%.200s\nwant …%.200s", got[at:], want[at:])
}
