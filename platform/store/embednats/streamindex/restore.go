package streamindex

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/store/embednats/blockfile"
)

// Restore replaces the outdated indexes of large streams. It must run before JetStream starts. A failure is only logged,
// because NATS then rebuilds that index from the blocks.
func Restore(storeDir string, log *slog.Logger) {
	var group errgroup.Group
	group.SetLimit(maxprocs.Available())
	for _, s := range listStreams(storeDir) {
		group.Go(func() error {
			if err := s.restore(); err != nil {
				log.Info("cannot restore the index of a stream from its summaries; NATS may have to read the whole stream", "stream", s.name(), "error", err)
			}
			return nil
		})
	}
	_ = group.Wait() // always nil
}

func (s stream) restore() error {
	blocks := s.blocks()
	if blocks == nil {
		return nil
	}
	old, known := s.readIndexHead()
	if !known {
		return errors.New("the index has an unknown format")
	}
	if current, err := s.describes(old, blocks); current || err != nil {
		return err
	}
	blocks, empty := s.splitEmptyBlocks(blocks)
	var x index
	for i, n := range blocks {
		if err := s.addBlock(&x, n, i > 0 && i < len(blocks)-1); err != nil {
			return fmt.Errorf("block %d: %w", n, err)
		}
	}
	if old.last > x.last.sequence { // NATS must not reuse the sequences of lost messages
		return fmt.Errorf("the blocks end at sequence %d, but the index ends at %d", x.last.sequence, old.last)
	}
	for _, n := range empty { // as NATS would
		if err := os.Remove(s.blockPath(n)); err != nil {
			return err
		}
	}
	lastChecksum, err := s.lastChecksum(x.lastNumber)
	if err != nil {
		return err
	}
	return os.WriteFile(s.indexPath(), x.encode(s.name(), lastChecksum), 0o600) // NATS rejects a partially written index
}

// describes reports whether no message has been added and no block has expired since an index was written.
func (s stream) describes(head indexHead, blocks []uint64) (bool, error) {
	lastChecksum, err := s.lastChecksum(blocks[len(blocks)-1])
	if err != nil || head.last == 0 || head.lastChecksum != lastChecksum {
		return false, err
	}
	first, err := blockfile.FirstSequence(s.blockPath(blocks[0]))
	return first <= head.first, err
}

// splitEmptyBlocks separates the empty files that a power failure can leave at the end of a stream.
func (s stream) splitEmptyBlocks(blocks []uint64) (filled, empty []uint64) {
	end := len(blocks)
	for ; end > 1; end-- {
		if info, err := os.Stat(s.blockPath(blocks[end-1])); err != nil || info.Size() > 0 {
			break
		}
	}
	return blocks[:end], blocks[end:]
}

// addBlock uses a stored summary only for an inner block. NATS appends to the last block, and replaces the first one
// without a sync.
func (s stream) addBlock(x *index, n uint64, inner bool) (err error) {
	var sum *summary
	if inner {
		sum = s.storedSummary(n)
	}
	if sum == nil {
		if sum, err = s.scanBlock(n, true); err != nil {
			return err
		}
	}
	return x.add(n, sum)
}
