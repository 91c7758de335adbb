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
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/topics/jetstream"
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

func TestReleasedPipelineFileGraphsMigrate(t *testing.T) {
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
	counts := routeCounts{}
	for _, p := range golden.Pipelines {
		counts.add(t, golden.World, p.Name, []byte(p.File), p.Graph)
	}
	t.Log(counts)
}
