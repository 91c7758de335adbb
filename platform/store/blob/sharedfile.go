package blob

import "sync/atomic"

// SharedFile is a file for random reads that its last user closes.
type SharedFile struct {
	descriptor
	// Direct is true if the file bypasses the page cache. Only a Batch can read such a file.
	Direct bool
	users  atomic.Int32
}

// OpenSharedFile opens a file for one user. The error is errors.ErrUnsupported if direct reads are not available.
func OpenSharedFile(path string, direct bool) (*SharedFile, error) {
	d, err := openDescriptor(path, direct)
	if err != nil {
		return nil, err
	}
	f := &SharedFile{descriptor: d, Direct: direct}
	return f.Retain(), nil
}

// Retain adds a user, and returns f.
func (f *SharedFile) Retain() *SharedFile {
	f.users.Add(1)
	return f
}

// Release removes a user.
func (f *SharedFile) Release() {
	if f.users.Add(-1) == 0 {
		_ = f.close() // it was only read
	}
}

// Locator is an optional interface for a RandomReader whose bytes are in local files. It must be a pointer.
type Locator interface {
	// Locate returns a direct file that contains a range, and the range's offset in it. The caller releases the file.
	Locate(offset, length int64) (f *SharedFile, at int64, err error)
}

// Locate calls the method of a Locator. For other readers, it returns ErrNotCached.
func Locate(r RandomReader, offset, length int64) (*SharedFile, int64, error) {
	if l, ok := r.(Locator); ok {
		return l.Locate(offset, length)
	}
	return nil, 0, ErrNotCached
}
