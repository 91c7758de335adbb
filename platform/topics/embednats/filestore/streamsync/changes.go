package streamsync

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// folder caches the entries of a directory.
type folder struct {
	path    string
	changed time.Time
	sure    bool // any further change alters the modification time
	names   []string
}

// stream is the directory with a stream's configuration, and the directory with its message blocks. JetStream appends only
// to the newest block.
type stream struct {
	folder
	blocks    folder
	last      uint64                      // the number of the newest block
	newest    string                      // its path
	size      int64                       // its durable bytes, or -1 if it must be synced
	anchor    [anchorBytes]byte           // the last of those bytes
	head      [blockfile.PrefixBytes]byte // the first ones
	oldest    storecheck.OldestBlock
	pollUntil time.Time
	watched   bool      // the kernel reports its renames
	renamed   bool      // JetStream may have replaced an older block with a smaller copy
	searched  time.Time // no older block that was replaced before this time is unsynced
}

// unsynced lists files with new messages, changed configurations, and directories with new files. It adds small appends
// to the journal instead.
func (s *Syncer) unsynced() (paths []string) {
	clear(s.filled)
	s.began, s.unread = time.Now(), nil
	paths = s.changed(paths, &s.accounts)
	accounts := slices.AppendSeq(slices.Clone(s.accounts.names), maps.Keys(s.streamsOf)) // also those that have disappeared
	slices.Sort(accounts)
	for _, account := range slices.Compact(accounts) {
		in := s.streamsOf[account]
		if in == nil {
			in = &folder{path: filepath.Join(s.accounts.path, account, filestore.StreamsDir)}
			s.streamsOf[account] = in
			paths = append(paths, filepath.Dir(in.path))
		}
		if !s.read(in) {
			continue
		}
		if account == server.DEFAULT_GLOBAL_ACCOUNT && !slices.Contains(in.names, storecheck.EndsFile) {
			s.ends.close() // JetStream has restarted
		}
		if !in.changed.Before(s.since) {
			paths = append(paths, in.path)
		}
		s.enter(in)
	}
	written, overflow := s.watch.events(s.poll)
	if overflow {
		for _, one := range s.streams {
			one.renamed = true
			s.poll(one)
		}
	}
	for one := range written {
		if !s.busy[one] && s.streams[one.path] == one {
			paths = s.newMessages(paths, one)
		}
	}
	now := time.Now()
	s.blocks.expire(now)
	for one := range s.busy {
		// The watch starts before the stream is polled for the last time, so no write is missed.
		one.renamed = one.renamed || !one.watched
		if quiet := one.sure && one.blocks.sure; (quiet || !one.watched) && now.After(one.pollUntil) {
			if one.watched = s.watch.add(one); !one.watched && quiet {
				one.pollUntil = now.Add(pollFor)
			} else if quiet {
				delete(s.busy, one)
			}
		}
		if paths = s.unsyncedOf(paths, one); !one.sure || !one.blocks.sure && one.last != 0 {
			s.busy[one] = true
		}
	}
	s.since = time.Time{}
	return paths
}

// poll makes the rounds examine a stream's directories, unless it has been deleted.
func (s *Syncer) poll(one *stream) {
	s.blocks.close(one)
	if s.streams[one.path] == one {
		s.busy[one] = true
	}
}

// enter updates the streams of an account.
func (s *Syncer) enter(in *folder) {
	there := make(map[string]bool, len(in.names))
	for _, name := range in.names {
		if strings.HasPrefix(name, ".") {
			continue // it is being deleted
		}
		path := filepath.Join(in.path, name)
		there[path] = true
		if s.streams[path] == nil {
			one := &stream{folder: folder{path: path}, blocks: folder{path: filepath.Join(path, filestore.BlocksDir)}}
			s.streams[path], s.busy[one] = one, true
		}
	}
	for path, one := range s.streams {
		if filepath.Dir(path) == in.path && !there[path] {
			s.removed(storecheck.Store(path), nil)
			s.blocks.close(one)
			s.ends.set(path, storecheck.End{})
			delete(s.streams, path)
			delete(s.busy, one)
		}
	}
}

// changed adds a directory whose entries have changed since the last round.
func (s *Syncer) changed(paths []string, f *folder) []string {
	if s.read(f) && !f.changed.Before(s.since) {
		paths = append(paths, f.path)
	}
	return paths
}

func (s *Syncer) unsyncedOf(paths []string, one *stream) []string {
	before := len(paths)
	if paths = s.changed(paths, &one.folder); len(paths) > before {
		for _, name := range one.names { // a configuration is replaced by renaming a new file
			if strings.HasPrefix(name, "meta.") {
				paths = append(paths, filepath.Join(one.path, name))
			}
		}
	}
	if names := one.blocks.names; s.read(&one.blocks) || one.renamed && one.watched {
		s.reportRemoved(one, names)
		paths = s.newBlocks(paths, one)
	}
	return s.newMessages(paths, one)
}

// reportRemoved passes on the blocks that are no longer listed, before the round acknowledges any message in them.
func (s *Syncer) reportRemoved(one *stream, before []string) {
	numbers := []uint64{} // even without any, JetStream can have replaced a removed block
	for _, name := range before {
		if n, ok := blockfile.Number(name); ok {
			if _, listed := slices.BinarySearch(one.blocks.names, name); !listed {
				numbers = append(numbers, n)
			}
		}
	}
	s.removed(storecheck.Store(one.path), numbers)
}

// newMessages adds a stream's newest block if it has changed, unless the journal accepts the change.
func (s *Syncer) newMessages(paths []string, one *stream) []string {
	if one.last == 0 { // JetStream can be writing to a block that was removed while it was empty
		s.removed(storecheck.Store(one.path), nil)
		s.ends.set(one.path, storecheck.End{})
		return paths
	}
	durable, err := s.readAppend(one)
	switch {
	case err != nil:
		one.size = -1
	case one.size < blockfile.PrefixBytes:
		s.ends.set(one.path, storecheck.End{})
	default:
		s.ends.set(one.path, storecheck.End{Block: one.last, Size: one.size, Head: one.head, Oldest: one.oldest})
	}
	if durable || errors.Is(err, fs.ErrNotExist) {
		return paths
	}
	return append(paths, one.newest)
}

// readAppend advances a stream's size and anchor, and reports whether its newest block requires no sync. It avoids os.File,
// which doubles the number of system calls.
func (s *Syncer) readAppend(one *stream) (durable bool, err error) {
	fd, err := s.blocks.open(one)
	if err != nil {
		return false, err
	}
	defer s.blocks.release(one, !s.busy[one] && one.blocks.sure)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return false, err
	}
	added, from := info.Size-one.size, max(info.Size-anchorBytes, 0)
	// The directory entry of a block that was just replaced may not be durable yet.
	small := one.size >= anchorBytes && added > 0 && one.blocks.sure && s.journal.accepts(added)
	if small {
		from = one.size - anchorBytes
	}
	s.buffer = slices.Grow(s.buffer[:0], int(info.Size-from))
	data := s.buffer[:info.Size-from]
	if n, err := unix.Pread(fd, data, from); n != len(data) {
		return false, errors.Join(err, io.ErrUnexpectedEOF)
	}
	continues := bytes.HasPrefix(data, one.anchor[:min(len(data), anchorBytes)])
	if one.size < blockfile.PrefixBytes || !continues {
		if _, err := unix.Pread(fd, one.head[:], 0); err != nil {
			return false, err
		}
	}
	if small && continues {
		s.journal.add(one.newest, from, data)
	}
	one.size = info.Size
	copy(one.anchor[:], data[max(len(data)-anchorBytes, 0):])
	return continues && (small || added == 0) || time.Unix(info.Mtim.Unix()).Before(s.since), nil
}

// newBlocks finds the newest block, and adds the blocks that were filled or replaced since the last round.
func (s *Syncer) newBlocks(paths []string, one *stream) []string {
	before, first := one.last, uint64(math.MaxUint64)
	one.last, one.oldest = 0, storecheck.OldestBlock{}
	for _, name := range one.blocks.names {
		if n, ok := blockfile.Number(name); ok {
			one.last, first = max(one.last, n), min(first, n)
		}
	}
	if first < one.last {
		one.oldest = storecheck.Store(one.path).DescribeOldest(first)
	}
	one.size, one.newest = -1, one.block(one.last) // a block with the same number can have been replaced
	if !one.blocks.changed.Before(s.since) {
		paths = append(paths, one.blocks.path)
	}
	searched, renamed := one.searched, one.renamed
	one.searched, one.renamed = s.began, false
	for _, name := range one.blocks.names {
		n, ok := blockfile.Number(name)
		if !ok || n < before && !renamed || n == one.last {
			continue
		}
		var info unix.Stat_t
		err := unix.Stat(one.block(n), &info)
		filled := n >= before && !time.Unix(info.Mtim.Unix()).Before(s.since)
		replaced := n < before && time.Unix(info.Ctim.Unix()).After(searched.Add(-fresh))
		if err == nil && (filled || replaced) {
			paths, s.filled[one.block(n)] = append(paths, one.block(n)), true
		}
	}
	return paths
}

func (s *stream) block(n uint64) string { return blockfile.Path(s.blocks.path, n) }

// read lists a directory if it may have changed, and reports whether it has. After an error, the round confirms nothing.
func (s *Syncer) read(f *folder) bool {
	now := time.Now()
	info, err := os.Stat(f.path)
	if err == nil && f.sure && info.ModTime().Equal(f.changed) {
		return false
	}
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(f.path)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, fs.ErrPermission) || err != nil && s.offline(f.path): // JetStream cannot use it either
		again := len(f.names) > 0
		*f = folder{path: f.path}
		return again
	case err != nil:
		f.sure, s.unread = false, err
		return false
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	age := now.Sub(info.ModTime())
	sure := age > fresh || age > freshFine && info.ModTime().Nanosecond() != 0
	again := sure || !info.ModTime().Equal(f.changed) || !slices.Equal(names, f.names)
	f.changed, f.sure, f.names = info.ModTime(), sure, names
	return again
}

// recordLengths extends the sums of some streams before a round acknowledges their messages.
func (s *Syncer) recordLengths(streams []string) {
	if len(streams) == 0 {
		return
	}
	slices.Sort(streams)
	blocks := slices.Collect(maps.Keys(s.filled))
	for _, name := range slices.Compact(streams) {
		if one := s.streams[string(storecheck.Stream(s.journal.dir, name))]; one != nil && one.last != 0 {
			blocks = append(blocks, one.newest)
		}
	}
	for _, path := range blocks {
		_ = blockfile.RecordLengths(path) // the server retries periodically
	}
}
