package storecheck

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// blocksAfterCancel is how many blocks RecordLengths covers in any case, so that a shutdown includes the recent writes but
// does not wait for a large stream without sums.
const blocksAfterCancel = 8

// RecordLengths extends the sums of the blocks from a number on, and returns the number of the newest one.
func (s Store) RecordLengths(ctx context.Context, from uint64) (newest uint64, err error) {
	numbers, err := s.blocks()
	for i, n := range slices.Backward(numbers) {
		if n < from {
			break
		}
		if len(numbers)-i > blocksAfterCancel && ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if err := blockfile.RecordLengths(s.blockPath(n)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		newest = max(newest, n)
	}
	return newest, err
}
