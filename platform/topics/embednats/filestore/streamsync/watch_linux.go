package streamsync

import (
	"encoding/binary"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// watch receives inotify events for the directories of streams.
type watch struct {
	fd      int // of inotify; 0 until it is opened
	streams map[int32]*stream
	written map[*stream]int // the number of events in this round
	buffer  [1 << 16]byte
}

// changes are the events that modify a directory or a file in it. The removal of the directory is reported too.
const changes = unix.IN_MODIFY | unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_MOVE_SELF | unix.IN_ONLYDIR

// maxEvents is the number of events per round above which a stream is polled, so that it does not fill the kernel's queue.
const maxEvents = 256

// add watches a stream's directories. It returns false if the stream must be polled instead, which is
// always the case if the kernel allows no more watches (fs.inotify.max_user_watches) or none at all.
func (w *watch) add(one *stream) bool {
	if w.fd == 0 {
		fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
		if err != nil {
			return false
		}
		w.fd, w.streams, w.written = fd, map[int32]*stream{}, map[*stream]int{}
	}
	for _, path := range []string{one.path, one.blocks.path} {
		id, err := unix.InotifyAddWatch(w.fd, path, changes)
		if err != nil {
			return false
		}
		w.streams[int32(id)] = one
	}
	return true
}

// events returns the streams whose files have been written to since the last call, and passes those with other changes to
// poll. overflow reports that events have been lost.
func (w *watch) events(poll func(*stream)) (written map[*stream]int, overflow bool) {
	clear(w.written)
	for w.fd != 0 {
		n, err := unix.Read(w.fd, w.buffer[:])
		if err == unix.EINTR {
			continue
		}
		if err != nil || n <= 0 {
			break // no more events
		}
		for event := w.buffer[:n]; len(event) >= unix.SizeofInotifyEvent; {
			id, mask := int32(binary.NativeEndian.Uint32(event)), binary.NativeEndian.Uint32(event[4:])
			overflow = overflow || mask&unix.IN_Q_OVERFLOW != 0
			end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(event[12:])
			name := unix.ByteSliceToString(event[unix.SizeofInotifyEvent:end])
			if one := w.streams[id]; one != nil && (mask != unix.IN_CREATE || name != filestore.IndexFile) && !w.count(id, mask, one) {
				_, block := blockfile.Number(name)
				one.renamed = one.renamed || block && mask&unix.IN_MOVED_TO != 0
				poll(one)
			}
			event = event[end:]
		}
		if n < len(w.buffer)/2 {
			break // the queue was empty, and later events belong to the next round
		}
	}
	return w.written, overflow
}

// count handles an event. It returns false if the stream must be polled.
func (w *watch) count(id int32, mask uint32, one *stream) bool {
	if mask&unix.IN_IGNORED != 0 {
		delete(w.streams, id)
	}
	if mask&(unix.IN_IGNORED|unix.IN_MOVE_SELF) != 0 {
		one.watched = false
	}
	if mask != unix.IN_MODIFY {
		return false
	}
	if w.written[one]++; w.written[one] != maxEvents {
		return true
	}
	_, _ = unix.InotifyAddWatch(w.fd, one.blocks.path, changes&^unix.IN_MODIFY) // fails only if the directory is gone
	one.pollUntil = time.Now().Add(pollFor)
	return false
}

func (w *watch) close() {
	if w.fd != 0 {
		_ = unix.Close(w.fd) // nothing was written to it
		w.fd = 0
	}
}
