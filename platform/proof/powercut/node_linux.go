package powercut

import (
	"context"
	"slices"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	blockBytes = 4096
	diskBlocks = 64 << 30 / blockBytes // what statfs reports
)

// node is a file or a directory of a Strict file system. The embedded Inode contains a directory's current entries.
type node struct {
	fs.Inode
	disk     *Strict
	mode     uint32
	modified time.Time

	data, synced  []byte
	unsynced      []change // turn synced into data
	syncedEntries map[string]*node
}

// change is a write at offset, or a truncation to offset if data is nil.
type change struct {
	offset int
	data   []byte
}

func applyAll(file []byte, changes []change) []byte {
	for _, c := range changes {
		if end := c.offset + len(c.data); end > len(file) {
			file = append(file, make([]byte, end-len(file))...)
		} else if c.data == nil {
			file = file[:end]
		}
		copy(file[c.offset:], c.data)
	}
	return file
}

func (n *node) change(c change) {
	n.data, n.unsynced, n.modified = applyAll(n.data, []change{c}), append(n.unsynced, c), time.Now()
}

func (n *node) entries() map[string]*node {
	entries := map[string]*node{}
	for name, child := range n.Children() {
		entries[name] = child.Operations().(*node)
	}
	return entries
}

func (n *node) describe(a *fuse.Attr) {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	a.Mode, a.Size, a.Nlink = n.mode, uint64(len(n.data)), 1
	a.SetTimes(&n.modified, &n.modified, &n.modified)
}

func (n *node) touch() syscall.Errno {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	n.modified = time.Now()
	return fs.OK
}

func (n *node) add(ctx context.Context, mode uint32, out *fuse.EntryOut) *fs.Inode {
	child := n.disk.newNode(mode)
	child.describe(&out.Attr)
	_ = n.touch() // never fails
	return n.NewPersistentInode(ctx, child, fs.StableAttr{Mode: mode & syscall.S_IFMT})
}

// Fsync implements fs.NodeFsyncer.
func (n *node) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	n.synced, n.unsynced, n.syncedEntries = applyAll(n.synced, n.unsynced), nil, n.entries()
	return fs.OK
}

// Getattr implements fs.NodeGetattrer.
func (n *node) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.describe(&out.Attr)
	return fs.OK
}

// Setattr implements fs.NodeSetattrer.
func (n *node) Setattr(ctx context.Context, f fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	n.disk.mu.Lock()
	if size, ok := in.GetSize(); ok {
		n.change(change{offset: int(size)})
	}
	if mode, ok := in.GetMode(); ok {
		n.mode = n.mode&syscall.S_IFMT | mode
	}
	n.disk.mu.Unlock()
	return n.Getattr(ctx, f, out)
}

// Open implements fs.NodeOpener. For O_SYNC, the kernel sends an fsync after each write.
func (n *node) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_KEEP_CACHE, fs.OK
}

// Read implements fs.NodeReader.
func (n *node) Read(_ context.Context, _ fs.FileHandle, dst []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return fuse.ReadResultData(dst[:copy(dst, n.data[min(int(offset), len(n.data)):])]), fs.OK
}

// Write implements fs.NodeWriter.
func (n *node) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	if len(data) > 0 {
		n.change(change{int(offset), slices.Clone(data)})
	}
	return uint32(len(data)), fs.OK
}

// Create implements fs.NodeCreater.
func (n *node) Create(ctx context.Context, _ string, _, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	return n.add(ctx, syscall.S_IFREG|mode, out), nil, fuse.FOPEN_KEEP_CACHE, fs.OK
}

// Mkdir implements fs.NodeMkdirer.
func (n *node) Mkdir(ctx context.Context, _ string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.add(ctx, syscall.S_IFDIR|mode, out), fs.OK
}

// Link implements fs.NodeLinker.
func (n *node) Link(_ context.Context, target fs.InodeEmbedder, _ string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	target.(*node).describe(&out.Attr)
	return target.EmbeddedInode(), n.touch()
}

// Unlink implements fs.NodeUnlinker. The node stays usable for those who have it open.
func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	if child := n.GetChild(name); child != nil && len(child.Children()) > 0 {
		return syscall.ENOTEMPTY
	}
	return n.touch()
}

// Rmdir implements fs.NodeRmdirer.
func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno { return n.Unlink(ctx, name) }

// Rename implements fs.NodeRenamer.
func (n *node) Rename(ctx context.Context, _ string, parent fs.InodeEmbedder, name string, _ uint32) syscall.Errno {
	if errno := parent.(*node).Unlink(ctx, name); errno != fs.OK {
		return errno
	}
	return n.touch()
}

// Statfs implements fs.NodeStatfser.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	*out = fuse.StatfsOut{Bsize: blockBytes, Frsize: blockBytes, Blocks: diskBlocks, Bfree: diskBlocks, Bavail: diskBlocks, NameLen: 255}
	return fs.OK
}
