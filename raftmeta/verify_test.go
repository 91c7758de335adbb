package raftmeta

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

const verifiedTopics = 20

func nodeWithTopics(t *testing.T, dir string) *Node {
	n := alone(t, dir)
	for i := range verifiedTopics {
		if _, err := n.Propose(within(t), topic(i)); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

func TestADamagedDatabaseIsNeverOpenedAsAnOlderOne(t *testing.T) {
	rng, original := rand.New(rand.NewPCG(testseed.Next(t), 0)), t.TempDir()
	if err := nodeWithTopics(t, original).Close(); err != nil {
		t.Fatal(err)
	}
	page := os.Getpagesize()
	change := func(at int) func([]byte) []byte {
		return func(b []byte) []byte { b[at] ^= byte(1 + rng.IntN(255)); return b }
	}
	for name, damage := range map[string]func([]byte) []byte{
		"missing":            nil,
		"empty":              func([]byte) []byte { return nil },
		"only metadata":      func(b []byte) []byte { return b[:2*page] },
		"first transaction":  change(metaStart + rng.IntN(metaChecksum+8-metaStart)),
		"second transaction": change(page + metaStart + rng.IntN(metaChecksum+8-metaStart)),
		"zeroed pages":       func(b []byte) []byte { clear(b[2*page:]); return b },
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "raft.db")
		err := os.CopyFS(dir, os.DirFS(original))
		content, _ := os.ReadFile(path)
		if err = errors.Join(err, os.Remove(path)); damage != nil {
			content = damage(content)
			err = errors.Join(err, os.WriteFile(path, content, 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		n, err := Open(within(t), Options{NodeID: "a", DataDir: dir})
		if err == nil {
			n.Close()
		}
		if after, _ := os.ReadFile(path); !errors.Is(err, ErrDamaged) || damage != nil && !bytes.Equal(after, content) || damage == nil && after != nil {
			t.Errorf("%s: the file has %d of %d bytes after %v", name, len(after), len(content), err)
		}
	}
}

func TestVerifyFindsDamageWhileTheNodeRuns(t *testing.T) {
	for pattern, offset := range map[string]int64{"raft.db": metaPages, "raft.journal": 5, "snapshots/*/state.bin": 5} {
		dir := t.TempDir()
		n := nodeWithTopics(t, dir)
		err := n.Image(within(t))
		if _, failure := n.Propose(within(t), topic(verifiedTopics)); errors.Join(err, failure, n.Verify()) != nil {
			t.Fatal(err, failure, n.Verify())
		}
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		f, err := os.OpenFile(paths[0], os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 1)
		f.ReadAt(b, offset)
		f.WriteAt([]byte{^b[0]}, offset)
		if err := n.Verify(); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", pattern, err)
		}
		f.WriteAt(b, offset)
		f.Close()
	}
}
