package powercut

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A server takes its first snapshot after thousands of entries, so the end-to-end test rarely cuts the power after one.
func TestTheCatalogSurvivesCutsAfterSnapshots(t *testing.T) {
	dir, seed := t.TempDir(), testseed.Next(t)
	disk, err := MountStrict(dir, seed)
	if err != nil {
		t.Skipf("FUSE requires root: %v", err)
	}
	defer disk.Unmount()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	random, created := rand.New(rand.NewPCG(seed, 1)), 0
	for range 12 {
		node, err := raftmeta.Open(t.Context(), raftmeta.Options{NodeID: "n", DataDir: filepath.Join(dir, "raft"), TrailingLogs: 1})
		must(err)
		defer node.Close()
		must(node.Ready(t.Context()))
		if got := len(slices.Collect(node.View().Namespaces())) - 1; got != created {
			t.Fatalf("%d of %d namespaces survived", got, created)
		}
		for range 1 + random.IntN(5) {
			created++
			_, err := node.Propose(t.Context(), &catalog.CreateNamespace{Name: fmt.Sprint("n", created)})
			must(err)
			if random.IntN(2) == 0 {
				must(node.Image(t.Context()))
			}
		}
		must(disk.Cut(func() { node.Close() }))
	}
}
