package snapshot

import (
	"errors"
	"slices"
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
	// The writer keeps the copies in memory, in up to maxCopyBlocks blocks. That covers 3 GB of entries of 200 bytes.
	copyBlockBytes = 256 << 10
	maxCopyBlocks  = 128
)

// directoryCopies collects the directories of a segment that is being written.
type directoryCopies struct {
	enabled bool
	blocks  [][]byte
}

func (c *directoryCopies) add(directory []byte) {
	switch n := len(c.blocks); {
	case !c.enabled:
	case n == 0:
		c.blocks = append(c.blocks, slices.Clone(directory))
	case len(c.blocks[n-1])+len(directory) <= copyBlockBytes:
		c.blocks[n-1] = append(c.blocks[n-1], directory...)
	case n < maxCopyBlocks:
		c.blocks = append(c.blocks, append(make([]byte, 0, copyBlockBytes), directory...))
	default:
		c.enabled = false
	}
}

// writeCopies follows the last block with entries.
func (s *segmentWriter) writeCopies() error {
	if s.info.blockCount < minCopiedBlocks {
		return nil
	}
	s.first = s.info.lastHash
	for _, block := range s.copies.blocks {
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
