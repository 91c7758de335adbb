package snapshot

import (
	"errors"
	"os"
	"slices"

	"github.com/weirstream/weir/platform/base/scratch"
)

// A lookup reads one directory of every segment, and in a bucket each of them costs a request. A large segment therefore
// repeats its directories after its last block, where one request returns hundreds of them:
//
//	| block ... | directory of block 0 | directory of block 1 | ... | index | footer |
//
// The index lists the copies as blocks without entries, which every reader of version 4 skips. They are optional, can end
// after any directory, and are not required to be intact.
const (
	minCopiedBlocks = 4
	copyBlockBytes  = 256 << 10
	// maxBufferedCopyBlocks is the number of blocks of copies that the writer keeps in memory before it spills them.
	maxBufferedCopyBlocks = 32
)

// directoryCopies collects the directories of a segment that is being written. If its file fails, the copies end there.
type directoryCopies struct {
	enabled     bool
	maxBuffered int
	spillDir    string

	file    *os.File
	spilled []int // the sizes of the blocks in the file, which precede those in memory
	blocks  [][]byte
}

func (c *directoryCopies) add(directory []byte) {
	switch n := len(c.blocks); {
	case !c.enabled:
	case n == 0:
		c.blocks = append(c.blocks, slices.Clone(directory))
	case len(c.blocks[n-1])+len(directory) <= copyBlockBytes:
		c.blocks[n-1] = append(c.blocks[n-1], directory...)
	case n < c.maxBuffered || c.spillOldest() == nil:
		c.blocks = append(c.blocks, append(make([]byte, 0, copyBlockBytes), directory...))
	default:
		c.enabled = false
	}
}

func (c *directoryCopies) spillOldest() (err error) {
	if c.file == nil {
		if c.file, err = scratch.CreateUnlinked(c.spillDir); err != nil {
			return err
		}
	}
	n, err := c.file.Write(c.blocks[0])
	if err == nil {
		c.spilled, c.blocks = append(c.spilled, n), slices.Delete(c.blocks, 0, 1)
	}
	return err
}

// all yields the blocks in order. Each is valid until the next one.
func (c *directoryCopies) all(yield func([]byte) bool) {
	var buffer []byte
	var offset int64
	for _, size := range c.spilled {
		buffer = slices.Grow(buffer[:0], size)[:size]
		if _, err := c.file.ReadAt(buffer, offset); err != nil || !yield(buffer) {
			return
		}
		offset += int64(size)
	}
	slices.Values(c.blocks)(yield)
}

func (c *directoryCopies) close() {
	if c.file != nil {
		_ = c.file.Close() // its content is no longer required
	}
}

// writeCopies follows the last block with entries.
func (s *segmentWriter) writeCopies() error {
	if s.info.blockCount < minCopiedBlocks {
		return nil
	}
	s.first = s.info.lastHash
	for block := range s.copies.all {
		if err := s.writeBlock(nil, block); err != nil {
			return err
		}
	}
	return nil
}

// locateCopies assigns the bytes between the last block with entries and the index.
func (x *segmentIndex) locateCopies(end int64) error {
	if !x.paged || len(x.blocks) == 0 {
		return nil
	}
	last := &x.blocks[len(x.blocks)-1]
	at := last.offset + int64(last.length)
	for ; at < end && x.copied < len(x.blocks); x.copied++ {
		x.blocks[x.copied].copyOffset = at
		at += int64(x.blocks[x.copied].directoryBytes)
	}
	if at != end {
		return errors.New("the copies of the directories do not end where the index starts")
	}
	return nil
}
