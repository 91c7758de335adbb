package writethrough

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

const (
	// syncAttribute is FS_SYNC_FL, which chattr calls S. The owner of a file can set it, and new files inherit it.
	syncAttribute = 0x8
	// tombstoneBytes is the size of a tombstone in a block. Messages are larger, and each record starts with its size.
	tombstoneBytes = 30
	// hasHeaders is a flag in the size of a record.
	hasHeaders = 1 << 31
	// rescanAfter is the time between a failure and the next visit of all streams.
	rescanAfter = 10 * time.Second
	// streamDepth is the number of elements of blockPath that lead to a stream's directory.
	streamDepth = 3
)

// blockPath is the path of a message block in JetStream's directory. A leading dot marks a stream that is being deleted.
var blockPath = []string{server.DEFAULT_GLOBAL_ACCOUNT, filestore.StreamsDir, "[^.]*", filestore.BlocksDir, "*" + blockfile.Suffix}

// Run makes the file system sync each write to a block that has no message yet, until ctx ends.
//
// JetStream deletes an emptied block without syncing the next one, which then has the only record of the stream's last
// sequence. After a power cut, the replica is behind its own Raft snapshot and waits for a leader. If that happens to
// two replicas, the stream may never have a leader again. Blocks inherit the attribute from their directory, so a late
// event costs only speed.
func Run(ctx context.Context, storeDir string, warn func(error)) {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		warn(fmt.Errorf("start inotify: %w", err))
		return
	}
	if err := checkInheritance(storeDir); err != nil {
		warn(err)
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	defer context.AfterFunc(ctx, func() { _ = events.SetReadDeadline(time.Now()) })()
	w := blockWatcher{root: filepath.Join(storeDir, server.JetStreamStoreDir), fd: fd, paths: map[int32]string{}}
	buffer := make([]byte, 1<<16)
	var rescanAt time.Time
	for failure := w.visit(w.root); ; {
		if failure != nil && rescanAt.IsZero() {
			warn(failure)
			rescanAt = time.Now().Add(rescanAfter)
		}
		_ = events.SetReadDeadline(rescanAt) // fails only if the file is closed
		if ctx.Err() != nil {
			return
		}
		switch n, err := events.Read(buffer); {
		case ctx.Err() != nil:
			return
		case errors.Is(err, os.ErrDeadlineExceeded):
			rescanAt, failure = time.Time{}, w.visit(w.root)
		case err != nil:
			warn(err)
			return
		default:
			failure = w.handle(buffer[:n])
		}
	}
}

// checkInheritance returns an error unless a new file inherits the attribute. Btrfs accepts it, but does not pass it on.
func checkInheritance(storeDir string) error {
	path := filepath.Join(storeDir, ".weir-attribute-probe")
	defer os.RemoveAll(path)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), unix.FS_IOC_SETFLAGS, int(attributesOf(dir)|syncAttribute)); err != nil {
		return fmt.Errorf("set the attributes of %s: %w; use ext4 or XFS", path, err)
	}
	f, err := os.CreateTemp(path, "")
	if err != nil {
		return err
	}
	defer f.Close()
	if attributesOf(f)&syncAttribute == 0 {
		return fmt.Errorf("new files in %s do not inherit the attribute S; use ext4 or XFS", storeDir)
	}
	return nil
}

// attributesOf returns 0 if the file system has no attributes.
func attributesOf(f *os.File) uint32 {
	attributes, _ := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	return attributes
}

// blockWatcher watches the directories along blockPath, and the blocks without messages.
type blockWatcher struct {
	root  string
	fd    int
	paths map[int32]string // by watch descriptor
}

// handle visits the paths of inotify events, and returns the last error.
func (w *blockWatcher) handle(events []byte) (failure error) {
	for len(events) > 0 {
		id, mask := int32(binary.NativeEndian.Uint32(events)), binary.NativeEndian.Uint32(events[4:])
		end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(events[12:])
		path := filepath.Join(w.paths[id], unix.ByteSliceToString(events[unix.SizeofInotifyEvent:end]))
		if events = events[end:]; mask&unix.IN_Q_OVERFLOW != 0 {
			path = w.root
		}
		if mask&unix.IN_IGNORED != 0 {
			delete(w.paths, id)
		} else if err := w.visit(path); err != nil {
			failure = err
		}
	}
	return failure
}

// visit sets the attributes and the watches of a path and its descendants, as far as they match blockPath.
func (w *blockWatcher) visit(path string) error {
	relative, inside := strings.CutPrefix(path, w.root)
	depth := strings.Count(relative, "/")
	if inside && depth == streamDepth+1 && filepath.Base(path) == filestore.ConsumersDir {
		return setConsumersWriteThrough(path)
	}
	if depth > 0 && inside {
		inside, _ = filepath.Match(blockPath[depth-1], filepath.Base(path)) // the patterns are valid
	}
	if !inside {
		return nil
	}
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		if depth == len(blockPath) {
			err = w.visitBlock(f)
		} else {
			err = w.visitDirectory(f, depth)
		}
	}
	if errors.Is(err, fs.ErrNotExist) { // JetStream has just deleted or moved it
		return nil
	}
	return err
}

// setConsumersWriteThrough keeps a power failure from emptying the state of a consumer, which JetStream replaces without a sync.
func setConsumersWriteThrough(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var f *os.File
		if err == nil && entry.IsDir() {
			if f, err = os.Open(path); err == nil {
				defer f.Close()
				err = setWriteThrough(f, true)
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // JetStream has just deleted it
			return nil
		}
		return err
	})
}

func (w *blockWatcher) visitDirectory(dir *os.File, depth int) (failure error) {
	failure = w.watch(dir.Name(), unix.IN_CREATE|unix.IN_MOVED_TO)
	if depth >= streamDepth { // a purge replaces the directory of the blocks, which must then inherit the attribute too
		if err := setWriteThrough(dir, true); err != nil {
			return err
		}
	}
	names, err := dir.Readdirnames(0)
	if depth == len(blockPath)-1 {
		names = newestBlock(names) // JetStream appends to no other
	}
	for _, name := range names {
		if err := w.visit(filepath.Join(dir.Name(), name)); err != nil {
			failure = err
		}
	}
	return errors.Join(failure, err)
}

// newestBlock returns the name of the block with the highest number, if there is any.
func newestBlock(names []string) (newest []string) {
	var highest uint64
	for i, name := range names {
		if n, ok := blockfile.Number(name); ok && n >= highest {
			highest, newest = n, names[i:i+1]
		}
	}
	return newest
}

func (w *blockWatcher) visitBlock(block *os.File) error {
	var unwatched error
	found, err := hasMessage(block)
	if err == nil && !found {
		unwatched = w.watch(block.Name(), unix.IN_MODIFY|unix.IN_ONESHOT)
		found, err = hasMessage(block) // a write can have preceded the watch
	}
	return errors.Join(err, unwatched, setWriteThrough(block, !found))
}

func (w *blockWatcher) watch(path string, mask uint32) error {
	id, err := unix.InotifyAddWatch(w.fd, path, mask)
	if err != nil {
		return fmt.Errorf("watch %s: %w; check fs.inotify.max_user_watches", path, err)
	}
	w.paths[int32(id)] = path
	return nil
}

// hasMessage reports whether a block contains a complete message. A running write can have stored part of a record.
func hasMessage(block *os.File) (bool, error) {
	info, err := block.Stat()
	if err != nil {
		return false, err
	}
	records := bufio.NewReader(io.NewSectionReader(block, 0, info.Size()))
	var record [tombstoneBytes]byte
	for rest := info.Size(); ; rest -= tombstoneBytes {
		if _, err := io.ReadFull(records, record[:]); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		if size := int64(binary.LittleEndian.Uint32(record[:]) &^ hasHeaders); size != tombstoneBytes {
			return size <= rest, nil
		}
	}
}

// setWriteThrough switches the syncing of each write to a file, including those through open descriptors. Earlier writes
// are durable after a switch in either direction.
func setWriteThrough(f *os.File, enabled bool) error {
	attributes, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		return fmt.Errorf("read the attributes of %s: %w", f.Name(), err)
	}
	if (attributes&syncAttribute != 0) == enabled {
		return nil
	}
	if !enabled { // a running write checks the attribute after it has extended the file
		if err := f.Sync(); err != nil {
			return err
		}
	}
	if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(attributes^syncAttribute)); err != nil {
		return fmt.Errorf("set the attributes of %s: %w", f.Name(), err)
	}
	if enabled {
		return f.Sync()
	}
	return nil
}
