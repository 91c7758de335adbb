// Package aio reads many ranges of files with one system call, through the asynchronous I/O interface of Linux. Unlike
// io_uring, that interface is allowed by the default seccomp profiles of container runtimes.
package aio

// Alignment is a multiple of the block size of all common disks. The offset, length and address of a direct read must
// be multiples of that size.
const Alignment = 4 << 10

// Read is a request and its result.
type Read struct {
	Descriptor uintptr
	Offset     int64
	Buffer     []byte // must be on the heap

	N int // is less than the size of Buffer at the end of the file
	// Err is syscall.EAGAIN if starting the read would have blocked, for example to write modified pages first.
	Err error
}
