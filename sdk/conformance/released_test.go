package conformance_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

var allReleases = flag.Bool("all-releases", false, "also run the tests that require the server of the latest release")

// latestRelease returns the abbreviated commit of the latest release.
func latestRelease(t *testing.T) string {
	t.Helper()
	commits := strings.Fields(string(read(t, inRepository(t, ".ci/released"))))
	return commits[len(commits)-1][:7]
}

// useReleasedSDKs makes the languages build their modules from the SDKs and cases of a release.
func useReleasedSDKs(t *testing.T, commit string) {
	t.Helper()
	released := inRepository(t, "bin/released-sdks-"+commit)
	if !exists(filepath.Join(released, "commit")) {
		skip(t, "the released SDKs are missing: sh .ci/released-sdks.sh "+commit)
	}
	t.Chdir(filepath.Join(released, "sdk", "conformance"))
	t.Setenv(modulefile.InterpreterVariable, "")
	t.Setenv(modulefile.JavaScriptVariable, "")
}

// Modules that the released SDKs build, with the released script runtimes, pass the released cases on today's host. The
// SDKs of earlier releases are tested if they have been built.
func TestReleasedSDKsStillConform(t *testing.T) {
	if !*allReleases {
		t.Skip("only with -all-releases: go tool task test:compat")
	}
	for _, commit := range strings.Fields(string(read(t, inRepository(t, ".ci/released")))) {
		if commit = commit[:7]; commit == latestRelease(t) || exists(inRepository(t, "bin/released-sdks-"+commit+"/commit")) {
			t.Run(commit, func(t *testing.T) {
				useReleasedSDKs(t, commit)
				conform(t, true)
			})
		}
	}
}

func TestSuspendedWorkflowsOfEveryReleasedSDKResumeAfterAnUpgrade(t *testing.T) {
	if !*allReleases {
		t.Skip("only with -all-releases: go tool task test:compat")
	}
	released := inRepository(t, "bin/released-"+latestRelease(t)+"/weir") // built by platform/proof/compat
	today, err := e2e.BuildServer(t.Context(), inRepository(t, "."), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	useReleasedSDKs(t, latestRelease(t))
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			pipeline := (&testCase{folder: "cases/workflows"}).pipeline(t, l.module(t))
			s := startServer(t, released, t.TempDir())
			s.run("topic", "create", "events", "--partitions", "1")
			s.run("pipeline", "apply", pipeline)
			s.run("function", "send", "conformance/order/ann", "--json", `{"amount":30}`)
			s.await("signal conformance/approval", "function", "workflow", "list")
			s.await("accepted", "topic", "read", "events", "--from", "start", "--until-end")
			s.process.Kill()

			s = startServer(t, today, s.Dir)
			s.run("function", "send", "conformance/order/ann", "--typename", "conformance/approval", "--json", `{"by":"bob"}`)
			s.await("sleep for 1h", "function", "workflow", "list")
			events := s.await("bob", "topic", "read", "events", "--from", "start", "--until-end")
			var got []string
			for line := range strings.Lines(events) {
				_, text := canonical(t, []byte(line))
				got = append(got, text)
			}
			// The second amount is the recorded reply of a call that the released server made.
			if want := []string{`{"event":"accepted","n":30}`, `{"event":"bob","n":30}`}; !slices.Equal(got, want) {
				t.Errorf("got the events %q, want %q", got, want)
			}
		})
	}
}

// server is a Weir server process with its CLI.
type server struct {
	t *testing.T
	e2e.Setup
	process *e2e.Process
}

func startServer(t *testing.T, binary, dir string) *server {
	t.Helper()
	setup, err := e2e.NewSetup(binary, dir)
	if err != nil {
		t.Fatal(err)
	}
	process, err := setup.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.Kill)
	return &server{t, setup, process}
}

func (s *server) run(args ...string) {
	s.t.Helper()
	if _, err := s.Weir(s.t.Context(), nil, args...); err != nil {
		s.t.Fatal(err)
	}
}

// await repeats a command until its output contains want, and returns that output.
func (s *server) await(want string, args ...string) string {
	s.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := s.Weir(s.t.Context(), nil, args...)
		if strings.Contains(out, want) {
			return out
		}
		if time.Now().After(deadline) {
			log, _ := os.ReadFile(s.LogPath())
			s.t.Fatalf("weir %s did not print %q: %s\n%s", strings.Join(args, " "), want, fmt.Sprint(out, err), log)
		}
	}
}
