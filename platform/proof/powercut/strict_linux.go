package powercut

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	cacheTimeout = time.Hour // all changes go through the kernel

	unmountTries = 200
	unmountDelay = 25 * time.Millisecond
)

// Strict is an in-memory FUSE file system that promises no more than POSIX does: the contents of a file are durable after
// an fsync of that file, and an entry is durable after an fsync of its directory. Each cut loses a random selection of
// the other changes.
type Strict struct {
	dir    string
	random *rand.Rand
	server *fuse.Server
	root   *node

	mu sync.Mutex // guards the data of all nodes
}

// MountStrict mounts an empty file system at dir.
func MountStrict(dir string, seed uint64) (*Strict, error) {
	d := &Strict{dir: dir, random: rand.New(rand.NewPCG(seed, 0))}
	return d, d.mount(d.newNode(syscall.S_IFDIR | 0o755))
}

func (d *Strict) newNode(mode uint32) *node { return &node{disk: d, mode: mode, modified: time.Now()} }

func (d *Strict) mount(root *node) (err error) {
	timeout := cacheTimeout
	d.root = root
	d.server, err = fs.Mount(d.dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, FsName: "powercut", DisableXAttrs: true},
		EntryTimeout: &timeout, AttrTimeout: &timeout,
		OnAdd: func(ctx context.Context) { root.populate(ctx) },
	})
	return err
}

// populate adds the entries that have survived a cut to a new mount.
func (n *node) populate(ctx context.Context) {
	for name, child := range n.syncedEntries {
		inode := child.EmbeddedInode()
		if inode.StableAttr().Ino == 0 { // a file can have several names
			inode = n.NewPersistentInode(ctx, child, fs.StableAttr{Mode: child.mode & syscall.S_IFMT})
		}
		n.AddChild(name, inode, true)
		child.populate(ctx)
	}
}

// Cut implements Disk.
func (d *Strict) Cut(kill func()) error {
	// The processes die before the state is recorded. Nothing is written back in the background, so the state does not
	// change in between.
	kill()
	d.mu.Lock()
	chances := []float64{0, 0, 0.5, 1}
	c := cut{disk: d, entries: chances[d.random.IntN(len(chances))], contents: chances[d.random.IntN(len(chances)-1)], copies: map[*node]*node{}}
	root := c.survivor(d.root)
	d.mu.Unlock()
	if err := d.Unmount(); err != nil {
		return err
	}
	return d.mount(root)
}

// Unmount implements Disk.
func (d *Strict) Unmount() error { return unmount(d.server.Unmount) }

// unmount retries, because the kernel closes the files of a killed process asynchronously.
func unmount(try func() error) (err error) {
	for range unmountTries {
		if err = try(); err == nil {
			break
		}
		time.Sleep(unmountDelay)
	}
	return err
}

// cut decides what survives one power failure.
type cut struct {
	disk *Strict
	// entries is the probability that a directory keeps its unsynced changes, and contents the probability that a file
	// keeps a prefix of its unsynced changes.
	entries, contents float64
	copies            map[*node]*node
}

func (c *cut) survivor(n *node) *node {
	if known := c.copies[n]; known != nil {
		return known
	}
	out := &node{disk: c.disk, mode: n.mode, modified: n.modified, synced: n.synced, syncedEntries: map[string]*node{}}
	c.copies[n] = out
	random := c.disk.random
	if !n.IsDir() {
		if random.Float64() < c.contents {
			out.synced = applyAll(out.synced, n.unsynced[:random.IntN(len(n.unsynced)+1)])
		}
		out.data = slices.Clone(out.synced)
		return out
	}
	entries := n.syncedEntries
	if random.Float64() < c.entries {
		entries = n.entries()
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if child := entries[name]; !child.IsDir() || c.copies[child] == nil { // a moved directory keeps one name
			out.syncedEntries[name] = c.survivor(child)
		}
	}
	return out
}
