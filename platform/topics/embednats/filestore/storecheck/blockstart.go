package storecheck

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// BlockStart returns the highest sequence, up to limit, with which a block starts. It is 0 if none exists.
func (s Store) BlockStart(limit uint64) (start uint64, err error) {
	dir := filepath.Join(string(s), filestore.BlocksDir)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if _, ok := blockfile.Number(e.Name()); !ok {
			continue
		}
		first, err := blockfile.FirstSequence(filepath.Join(dir, e.Name()))
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		if first <= limit {
			start = max(start, first)
		}
	}
	return start, err
}
