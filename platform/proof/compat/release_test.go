// Package compat tests today's code against the released versions, whose commits are listed in .ci/released: the data
// they stored, the job graphs they planned, the modules their SDKs built and their clients must keep working. Each
// release is built from the repository's history, but only in the full suite. Their job graphs and data that they wrote
// are also stored in testdata, so that CI tests those without building them.
package compat

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/proof/e2e"
)

// release is a released program with modules that its SDK built. It is built once from the repository's history, and
// cached in a directory that git ignores.
type release struct {
	binary   string
	guest    string // built with the Go SDK
	commands string
	inC      []string // built with the C SDK
	dir      string   // also contains the job graphs that its planner makes; see releasedGraphs
}

// modulesInC are checked in to the released source in compiled form.
var modulesInC = []string{"sdk/c/bench/count_sum.wasm", "examples/02-durations/c/durations.wasm"}

// errNotHere reports that the clone's history does not include the release.
var errNotHere = errors.New("this clone does not have the released commit; fetch the whole history (git fetch --unshallow)")

const (
	// firstRelease predates SQL and today's package layout.
	firstRelease = "a1daa134d3c07fbe70cfc8afece30f57b73ed8bc"
	// secondRelease adds SQL, with plan version 1.
	secondRelease = "de01b096afdd45cffcb493403f3e2939ec904276"
)

var allReleases = flag.Bool("all-releases", false, "also build and run the releases whose data and job graphs are recorded in testdata")

// recordedReleases returns the releases after the second one. They have the features of features_test.go. Building them
// takes minutes, so by default only their recordings in testdata are tested.
func recordedReleases(t *testing.T) []string {
	t.Helper()
	commits := releasedCommits(t)
	return commits[slices.Index(commits, secondRelease)+1:]
}

// recording returns the path of a file that was recorded from a release.
func recording(commit, name string) string { return filepath.Join("testdata", commit[:7], name) }

// eachCommit runs test as a subtest for each of the commits.
func eachCommit(t *testing.T, commits []string, test func(t *testing.T, commit string)) {
	for _, commit := range commits {
		t.Run(commit[:7], func(t *testing.T) { test(t, commit) })
	}
}

// eachBuilt runs test as a subtest with the release of each of the commits.
func eachBuilt(t *testing.T, commits []string, test func(*testing.T, *release)) {
	eachCommit(t, commits, func(t *testing.T, commit string) {
		if !*allReleases && slices.Contains(recordedReleases(t), commit) {
			t.Skip("only with -all-releases: go tool task test:compat")
		}
		test(t, released(t, commit))
	})
}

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
	eachBuilt(t, releasedCommits(t), test)
}

// previousRelease returns the only release whose processes can share a cluster with today's.
func previousRelease(t *testing.T) *release {
	t.Helper()
	commits := releasedCommits(t)
	return released(t, commits[len(commits)-1])
}

// eachSQLRelease runs test as a subtest for every release that supports SQL.
func eachSQLRelease(t *testing.T, test func(*testing.T, *release)) {
	eachBuilt(t, releasedCommits(t)[1:], test)
}

// released returns a release and builds it on first use. If the clone lacks the commit, the test is skipped, or fails in CI.
func released(t *testing.T, commit string) *release {
	t.Helper()
	if !*allReleases && *record == "" && !*store {
		testseed.SkipUnlessFull(t) // building a release takes minutes
	}
	root, err := e2e.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, "bin", "released-"+commit[:7])
	r := &release{
		binary: filepath.Join(dir, "weir"), guest: filepath.Join(dir, "benchguest.wasm"),
		commands: filepath.Join(dir, "commandguest.wasm"), dir: dir,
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

// buildRelease builds in a temporary directory, so that dir is either complete or absent.
func buildRelease(ctx context.Context, root, commit, dir string) error {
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
	if err := unpackSource(ctx, root, commit, source); err != nil {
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
	if err := os.Rename(aside, dir); err != nil && !errors.Is(err, os.ErrExist) { // another process finished first
		return err
	}
	return nil
}

// unpackSource writes the files of a commit into dir.
func unpackSource(ctx context.Context, root, commit, dir string) error {
	if out, err := command(ctx, root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("%w: %s", errNotHere, out)
	}
	archive := filepath.Join(dir, "source.tar")
	if out, err := command(ctx, root, "git", "archive", "-o", archive, commit); err != nil {
		return fmt.Errorf("archive release %s: %w: %s", commit, err, out)
	}
	if out, err := command(ctx, dir, "tar", "-xf", archive); err != nil {
		return fmt.Errorf("unpack release %s: %w: %s", commit, err, out)
	}
	return os.Remove(archive)
}

func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(bytes.TrimSpace(out)), err
}

// today builds the current program once.
func today(t *testing.T) string {
	t.Helper()
	binary, err := todayOnce()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

var (
	folder    string // contains the builds for this run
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
		defer mysqltest.Stop()
		return m.Run()
	}())
}
