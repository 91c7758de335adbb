package aio

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// request is struct iocb of linux/aio_abi.h on little-endian machines.
type request struct {
	index          uint64
	_, readFlags   uint32
	_, _           uint16 // the operation, of which 0 is a read, and the priority
	descriptor     uint32
	buffer, length uint64
	offset         int64
	_              [2]uint64
}

// event is struct io_event.
type event struct {
	index, _  uint64
	result, _ int64
}

// Queue runs reads for one goroutine at a time. It lasts until the process exits, because destroying it would block.
type Queue struct {
	context  uintptr
	requests []request
	pointers []*request
	events   []event
}

// NewQueue returns a queue for up to size reads at a time.
func NewQueue(size int) (*Queue, error) {
	q := &Queue{requests: make([]request, size), pointers: make([]*request, size), events: make([]event, size)}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, uintptr(size), uintptr(unsafe.Pointer(&q.context)), 0); errno != 0 {
		return nil, os.NewSyscallError("io_setup", errno)
	}
	for i := range q.requests {
		q.pointers[i] = &q.requests[i]
	}
	return q, nil
}

// Run starts all reads, waits for them, and sets their results. After an error, the kernel can still write to the
// buffers, so keep them allocated and do not use the queue again.
func (q *Queue) Run(reads []Read) error {
	for i, r := range reads {
		q.requests[i] = request{
			index: uint64(i), readFlags: unix.RWF_NOWAIT, descriptor: uint32(r.Descriptor), offset: r.Offset,
			buffer: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(r.Buffer)))), length: uint64(len(r.Buffer)),
		}
	}
	for running := q.submit(reads); running > 0; {
		n, _, errno := unix.Syscall6(unix.SYS_IO_GETEVENTS, q.context, running, running, uintptr(unsafe.Pointer(&q.events[0])), 0, 0)
		if errno == unix.EINTR {
			continue
		}
		if errno != 0 {
			return os.NewSyscallError("io_getevents", errno)
		}
		for _, e := range q.events[:n] {
			r := &reads[e.index]
			if r.N, r.Err = max(int(e.result), 0), nil; e.result < 0 {
				r.Err = unix.Errno(-e.result)
			}
		}
		running -= n
	}
	return nil
}

// submit returns the number of reads that have started, and sets the errors of the others.
func (q *Queue) submit(reads []Read) (running uintptr) {
	for next := 0; next < len(reads); {
		n, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, q.context, uintptr(len(reads)-next), uintptr(unsafe.Pointer(&q.pointers[next])))
		if errno != 0 { // it applies to the first request
			reads[next].N, reads[next].Err = 0, errno
			next++
			continue
		}
		next, running = next+int(n), running+n
	}
	return running
}
