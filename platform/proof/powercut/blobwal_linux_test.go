package powercut

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
)

func contentOf(name string) []byte { return bytes.Repeat([]byte(name), 700) }

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The power fails during concurrent appends, deletions, moves and truncations. Every other round follows a plain kill.
func TestShortLivedObjectsSurviveCuts(t *testing.T) {
	if dir := os.Getenv(dirVariable); dir != "" {
		writeUntilKilled(t, dir)
		return
	}
	dir, seed := t.TempDir(), testseed.Next(t)
	disk, err := MountStrict(dir, seed)
	if err != nil {
		t.Skipf("FUSE requires root: %v", err)
	}
	defer disk.Unmount()
	random := rand.New(rand.NewPCG(seed, 1))
	var acknowledged []string
	for round := range testseed.Size(12, 30) {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
		child.Env = append(os.Environ(), dirVariable+"="+dir, fmt.Sprint(roundVariable, "=", round))
		out, err := child.StdoutPipe()
		succeed(t, err)
		succeed(t, child.Start())
		left := 1 + random.IntN(30)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if name, ok := strings.CutPrefix(lines.Text(), "stored "); ok {
				acknowledged = append(acknowledged, name)
			} else {
				t.Error(lines.Text())
			}
			if left--; left == 0 {
				succeed(t, child.Process.Kill())
			}
		}
		if err := child.Wait(); left > 0 {
			t.Fatalf("round %d ended early: %v", round, err)
		}
		if round%2 == 1 {
			succeed(t, disk.Cut(func() {}))
		}
	}
	store, err := fileblob.Open(filepath.Join(dir, "blobs"))
	succeed(t, err)
	defer store.Close()
	for _, name := range acknowledged {
		if data, err := blob.ReadRange(t.Context(), store, name, 0, -1); err != nil || !bytes.Equal(data, contentOf(name)) {
			t.Errorf("%s has %d of %d bytes: %v", name, len(data), len(contentOf(name)), err)
		}
	}
}

func TestDirectWritesSurviveCuts(t *testing.T) {
	dir := t.TempDir()
	disk, err := MountStrict(dir, testseed.Next(t))
	if err != nil {
		t.Skipf("FUSE requires root: %v", err)
	}
	defer disk.Unmount()
	for _, size := range []int{1 << 20, 2<<20 + 4} {
		name, want := fmt.Sprint("p/", size), bytes.Repeat([]byte("data"), size/4)
		store, err := fileblob.Open(dir)
		succeed(t, err)
		succeed(t, blob.PutContent(blob.RarelyRead(t.Context()), store, name, want))
		succeed(t, disk.Cut(func() { _ = store.Close() }))
		store, err = fileblob.Open(dir)
		succeed(t, err)
		if got, err := blob.ReadRange(t.Context(), store, name, 0, -1); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has %d bytes: %v", name, len(got), err)
		}
		succeed(t, store.Close())
	}
}

func writeUntilKilled(t *testing.T, dir string) {
	store, err := fileblob.Open(filepath.Join(dir, "blobs"))
	succeed(t, err)
	log, err := store.AcquireWAL()
	succeed(t, err)
	writers, ctx := errgroup.WithContext(blob.ShortLived(t.Context()))
	for writer := range 3 {
		writers.Go(func() error {
			for i := 0; ; i++ {
				name := fmt.Sprintf("p%d/%s-%d", writer, os.Getenv(roundVariable), i)
				if err := blob.PutContent(ctx, store, name, contentOf(name)); err != nil {
					return err
				}
				if i%3 > 0 {
					fmt.Println("stored", name)
				} else if err := store.Delete(ctx, name); err != nil {
					return err
				}
			}
		})
	}
	for ctx.Err() == nil {
		time.Sleep(time.Millisecond)
		succeed(t, log.Maintain())
	}
	t.Fatal(writers.Wait())
}
