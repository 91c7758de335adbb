package provision

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

func TestYARNExcludesAFailingNodeButNotAllNodes(t *testing.T) {
	if os.Getenv("WEIR_TEST_YARN") == "" {
		t.Skip("run go tool task test:yarn")
	}
	hadoop, dir := hdfstest.StartWithYARNNodes(t, 10*time.Minute, 2), t.TempDir()
	for _, variable := range hadoop.Env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	// Each worker records its node and exits. It fails if the node is marked as broken.
	script := "#!/bin/sh\necho $NM_PORT > " + dir + "/$3\ntest ! -e " + dir + "/broken-$NM_PORT\n"
	y := &YARN{Name: "test", Queue: "default", MemoryMiB: 128, Cores: 1, Executable: filepath.Join(dir, "weir"), Getenv: os.Getenv, Stderr: t.Output()}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.WriteFile(y.Executable, []byte(script), 0o700))
	defer y.Close()
	check(y.Open(t.Context()))
	workers := 0
	launch := func() (node string) {
		t.Helper()
		workers++
		id := fmt.Sprint("w", workers)
		check(y.Start(t.Context(), id))
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
			ids, err := y.List(t.Context())
			if check(err); !slices.Contains(ids, id) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("worker %s received no container", id)
			}
		}
		port, err := os.ReadFile(filepath.Join(dir, id))
		check(err)
		return strings.TrimSpace(string(port))
	}
	markBroken := func(node string) { check(os.WriteFile(filepath.Join(dir, "broken-"+node), nil, 0o600)) }

	broken, healthy := launch(), ""
	markBroken(broken)
	for failures := 0; failures < 3; {
		if launch() == broken {
			failures++
		}
	}
	for range 10 {
		if healthy = launch(); healthy == broken {
			t.Fatal("a worker was started on the node after three failures")
		}
	}
	markBroken(healthy)
	got := []string{launch(), launch(), launch(), launch(), launch()}
	if want := []string{healthy, healthy, healthy, broken, healthy}; !slices.Equal(got, want) {
		t.Errorf("with two broken nodes, workers were started on %v, want %v", got, want)
	}
}
