package fileblob

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
)

// directBytes is the size of a direct write. Go aligns an allocation of this size to a page, as direct I/O requires.
const directBytes = 1 << 20

var directBuffers = sync.Pool{New: func() any { return new([directBytes]byte) }}

// copyDirect is like io.Copy, but writes full blocks past the page cache if the file system allows it. That takes less CPU
// time and evicts nothing. The file must still be synced.
func copyDirect(f *os.File, r io.Reader) (size int64, err error) {
	buffer := directBuffers.Get().(*[directBytes]byte)
	defer directBuffers.Put(buffer)
	for end := false; !end; {
		filled := 0
		for filled < directBytes && !end { // io.ReadFull would confuse the end with an io.ErrUnexpectedEOF of r
			n, err := r.Read(buffer[filled:])
			if filled, end = filled+n, err == io.EOF; err != nil && !end {
				return size, err
			}
		}
		if err := writeBlock(f, buffer[:filled]); err != nil {
			return size, err
		}
		size += int64(filled)
	}
	return size, nil
}

func writeBlock(f *os.File, block []byte) error {
	if len(block) == directBytes && setDirect(f, true) == nil {
		n, err := f.Write(block)
		if err != nil && !errors.Is(err, syscall.EINVAL) { // EINVAL: the file system requires another alignment
			return err
		}
		if err := setDirect(f, false); err != nil {
			return err
		}
		block = block[n:]
	}
	_, err := f.Write(block)
	return err
}
