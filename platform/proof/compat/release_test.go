// Package compat tests today's code against the released versions, whose commits are listed in .ci/released: the data
// they stored, the job graphs they planned, the modules their SDKs built and their clients must keep working. Each
// release is built from the repository's history. Some data of the first release is also stored in testdata, so that
// it is tested in a clone without history.
package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/record/connector/postgres/postgrestest"
)

// release is the released program with modules that its SDK built. It is made from
// the repository's history, once, and kept in a folder that git ignores.
type release struct {
	binary   string
	guest    string // modules by the SDK for Go
	commands string
	inC      []string // modules by that for C
	graphs   string   // what its planner makes of its own golden files, see graphs_test.go

	sqlGraphs string // the job graphs of its SQL cases; see sqlgraphs_test.go
}

// modulesInC stand in the released source as they were built.
var modulesInC = []string{"sdk/c/bench/count_sum.wasm", "examples/02-durations/c/durations.wasm"}

// errNotHere says that a clone does not reach back to the release.
var errNotHere = errors.New("this clone does not have the released commit; fetch the whole history (git fetch --unshallow)")

// firstRelease predates SQL and today's package layout.
const firstRelease = "a1daa134d3c07fbe70cfc8afece30f57b73ed8bc"

// releasedCommits returns the commits of all releases, oldest first.
func releasedCommits(t *testing.T) []string {
	t.Helper()
	root, err := e2e.Root()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, ".ci", "released"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(text))
}

// eachRelease runs test as a subtest for every release.
func eachRelease(t *testing.T, test func(*testing.T, *release)) {
	for _, commit := range releasedCommits(t) {
		t.Run(commit[:7], func(t *testing.T) { test(t, released(t, commit)) })
	}
}

// eachSQLRelease runs test as a subtest for every release that supports SQL.
func eachSQLRelease(t *testing.T, test func(*testing.T, *release)) {
	for _, commit := range releasedCommits(t) {
		if commit != firstRelease {
			t.Run(commit[:7], func(t *testing.T) { test(t, released(t, commit)) })
		}
	}
}

// released returns a release and builds it on first use. If the clone lacks the commit, the test is skipped, or fails in CI.
func released(t *testing.T, commit string) *release {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: released versions are not built")
	}
	root, err := e2e.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, "bin", "released-"+commit[:7])
	r := &release{
		binary: filepath.Join(dir, "weir"), guest: filepath.Join(dir, "benchguest.wasm"),
		commands: filepath.Join(dir, "commandguest.wasm"), graphs: filepath.Join(dir, "graphs.json"),
		sqlGraphs: filepath.Join(dir, "sqlgraphs.json"),
	}
	for _, file := range modulesInC {
		r.inC = append(r.inC, filepath.Join(dir, filepath.Base(file)))
	}
	if _, err := os.Stat(dir); err == nil {
		return r
	}
	err = buildRelease(t.Context(), root, commit, dir)
	if errors.Is(err, errNotHere) && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// buildRelease builds everything aside, so that the folder is whole or not there.
func buildRelease(ctx context.Context, root, commit, dir string) error {
	if out, err := command(ctx, root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("%w: %s", errNotHere, out)
	}
	source, err := os.MkdirTemp("", "weir-released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	aside, err := os.MkdirTemp(filepath.Dir(dir), "released-part-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(aside)
	archive := filepath.Join(aside, "source.tar")
	if out, err := command(ctx, root, "git", "archive", "-o", archive, commit); err != nil {
		return fmt.Errorf("take the release out of the history: %w: %s", err, out)
	}
	if out, err := command(ctx, source, "tar", "-xf", archive); err != nil {
		return fmt.Errorf("unpack the release: %w: %s", err, out)
	}
	if err := os.Remove(archive); err != nil {
		return err
	}
	if _, err := e2e.BuildServer(ctx, source, aside); err != nil {
		return fmt.Errorf("build the release: %w", err)
	}
	if _, err := e2e.BuildGuest(ctx, source, aside); err != nil {
		return err
	}
	if _, err := e2e.BuildCommands(ctx, source, aside); err != nil {
		return err
	}
	for _, file := range modulesInC {
		wasm, err := os.ReadFile(filepath.Join(source, file))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(aside, filepath.Base(file)), wasm, 0o644); err != nil {
			return err
		}
	}
	if err := releasedGraphs(ctx, commit, source, aside); err != nil {
		return err
	}
	if err := os.Rename(aside, dir); err != nil && !errors.Is(err, os.ErrExist) { // somebody else was quicker
		return err
	}
	return nil
}

func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(bytes.TrimSpace(out)), err
}

// today builds the program as it is now, once.
func today(t *testing.T) string {
	t.Helper()
	binary, err := todayOnce()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

var (
	folder    string // of what is built for this run
	todayOnce = sync.OnceValues(func() (string, error) {
		root, err := e2e.Root()
		if err != nil {
			return "", err
		}
		return e2e.BuildServer(context.Background(), root, folder)
	})
)

func TestMain(m *testing.M) {
	os.Exit(func() int {
		var err error
		if folder, err = os.MkdirTemp("", "weir-compat-"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(folder)
		defer postgrestest.Stop()
		return m.Run()
	}())
}
