package streamindex

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// Restore replaces the outdated index in the directory of a large stream. It must run before JetStream starts. A failure is only
// logged, because NATS then rebuilds the index from the blocks.
func Restore(dir string, log *slog.Logger) {
	if err := stream(dir).restore(); err != nil {
		log.Info("cannot restore the index of a stream from its summaries; NATS may have to read the whole stream", "stream", stream(dir).name(), "error", err)
	}
}

func (s stream) restore() error {
	blocks := s.blocks()
	if blocks == nil {
		return nil
	}
	old, known := LoadIndex(string(s))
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
	if old.Last > x.last.sequence { // NATS must not reuse the sequences of lost messages
		return fmt.Errorf("the blocks end at sequence %d, but the index ends at %d", x.last.sequence, old.Last)
	}
	for _, n := range empty { // as NATS would
		if err := os.Remove(s.blockPath(n)); err != nil {
			return err
		}
	}
	lastChecksum, err := blockfile.LastChecksum(s.blockPath(x.lastNumber))
	if err != nil {
		return err
	}
	return os.WriteFile(s.indexPath(), x.encode(s.name(), lastChecksum), 0o600) // NATS rejects a partially written index
}

// describes reports whether no message has been added and no block has expired since an index was written.
func (s stream) describes(head Stored, blocks []uint64) (bool, error) {
	lastChecksum, err := blockfile.LastChecksum(s.blockPath(blocks[len(blocks)-1]))
	if err != nil || head.Last == 0 || head.LastChecksum != lastChecksum {
		return false, err
	}
	first, err := blockfile.FirstSequence(s.blockPath(blocks[0]))
	return first <= head.First, err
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
