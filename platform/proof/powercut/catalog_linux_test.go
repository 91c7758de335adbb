package powercut

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The environment of the child process that runs the node.
const (
	dirVariable   = "WEIR_TEST_CATALOG_DIR"
	roundVariable = "WEIR_TEST_CATALOG_ROUND"
)

const namespacesPerRound = 4

// A server takes its first snapshot after thousands of entries, so the end-to-end test rarely cuts the power after one.
//
// The node runs in a child process, because it maps its log into memory. A page fault on a file system that the same
// process serves deadlocks if the Go runtime stops the world at that moment.
func TestTheCatalogSurvivesCutsAfterSnapshots(t *testing.T) {
	if dir := os.Getenv(dirVariable); dir != "" {
		runNode(t, dir)
		return
	}
	dir := t.TempDir()
	disk, err := MountStrict(dir, testseed.Next(t))
	if err != nil {
		t.Skipf("FUSE requires root: %v", err)
	}
	defer disk.Unmount()
	for round := range 12 {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
		child.Env = append(os.Environ(), dirVariable+"="+dir, fmt.Sprint(roundVariable, "=", round))
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("round %d: %v\n%s", round, err, out)
		}
		if err := disk.Cut(func() {}); err != nil {
			t.Fatal(err)
		}
	}
}

// runNode checks the namespaces of the earlier rounds and creates more, with snapshots in between.
func runNode(t *testing.T, dir string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	round, err := strconv.Atoi(os.Getenv(roundVariable))
	must(err)
	node, err := raftmeta.Open(t.Context(), raftmeta.Options{NodeID: "n", DataDir: filepath.Join(dir, "raft"), TrailingLogs: 1})
	must(err)
	defer node.Close()
	must(node.Ready(t.Context()))
	if got := len(slices.Collect(node.View().Namespaces())) - 1; got != round*namespacesPerRound {
		t.Fatalf("%d of %d namespaces survived", got, round*namespacesPerRound)
	}
	random := rand.New(rand.NewPCG(uint64(round), 1))
	for i := range namespacesPerRound {
		_, err := node.Propose(t.Context(), &catalog.CreateNamespace{Name: fmt.Sprintf("n%d-%d", round, i)})
		must(err)
		if random.IntN(2) == 0 {
			must(node.Image(t.Context()))
		}
	}
}
