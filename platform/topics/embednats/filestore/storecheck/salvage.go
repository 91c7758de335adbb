package storecheck

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamindex"
)

// originalsDir contains the damaged files of a store as they were found. Nothing reads or deletes them.
const originalsDir = "weir-originals"

// keepOriginal copies a file in a store's directory of blocks, unless that has already been done.
func keepOriginal(block string) error {
	dir := filepath.Join(filepath.Dir(filepath.Dir(block)), originalsDir)
	f, err := os.Open(block)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := durable.Create(filepath.Join(dir, filepath.Base(block)), f, 0o600); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// Salvage makes a closed stream usable with the records that are intact. It returns the sequences that the stream lacks, which
// include any that were deleted earlier. The caller must then remove the stream from the inventory. New messages get
// sequences after reached.
func (s Store) Salvage(reached uint64) (missing []Range, err error) {
	numbers, err := s.blocks()
	if err != nil {
		return nil, err
	}
	index, _ := streamindex.LoadIndex(string(s))
	all := Range{index.First, max(index.Last, reached)}
	if noted := s.Noted(); noted != nil {
		all.To = max(all.To, noted.Missing.To, noted.Last)
	}
	var runs []Range
	for _, n := range numbers {
		b, err := s.salvageBlock(n)
		if err != nil {
			return nil, fmt.Errorf("%w; restore the file, or move it away to continue without its records", err)
		}
		if runs = append(runs, b.runs...); all.From == 0 && b.runs != nil {
			all.From = b.runs[0].From
		}
	}
	all.From = max(all.From, 1)
	if len(runs) > 0 && runs[len(runs)-1].To >= all.To {
		all.To = runs[len(runs)-1].To
	} else if all.To > 0 { // new messages must not get the sequences of lost ones
		next := slices.Max(append(numbers, 0)) + 1
		tombstone := blockfile.AppendTombstone(nil, blockfile.BlockHash(s.Name(), next), all.To, time.Now().UnixNano())
		if err := errors.Join(durable.MkdirAll(s.path(blockDir), 0o700), durable.Create(s.blockPath(next), bytes.NewReader(tombstone), 0o600)); err != nil {
			return nil, err
		}
	}
	for _, step := range []func() error{s.allowGaps, s.salvageConfig, func() error { return remove(s.path(indexFile)) }, func() error { return remove(s.path(noteFile)) }} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return all.without(runs), nil
}

func (s Store) salvageBlock(n uint64) (block, error) {
	data, err := s.readBlock(n)
	original, _ := os.ReadFile(blockfile.Path(s.path(originalsDir), n)) // usually missing
	h := blockfile.BlockHash(s.Name(), n)
	if cut := scanRecords(original, h, blockfile.Span{}).holes; err == nil && cut != nil && bytes.Equal(data, original[:cut[0].start]) {
		data = original // NATS has cut the block
	}
	b := scanContent(data, h, blockfile.LoadLengthSums(s.blockPath(n)))
	if err != nil || b.holes == nil {
		return b, err
	}
	for _, h := range slices.Backward(b.holes) {
		data = slices.Delete(data, h.start, h.end)
	}
	if err := keepOriginal(s.blockPath(n)); err != nil {
		return b, err
	}
	return b, durable.Replace(s.blockPath(n), bytes.NewReader(data), 0o600)
}

// salvageConfig moves an invalid configuration away, because its limits could delete records. NATS then ignores the stream until
// it is created again, which keeps its messages.
func (s Store) salvageConfig() error {
	if _, valid := s.Config(); valid {
		return nil
	}
	if err := durable.MkdirAll(s.path(originalsDir), 0o700); err != nil {
		return err
	}
	if err := move(s.path(server.JetStreamMetaFile), filepath.Join(s.path(originalsDir), server.JetStreamMetaFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// AwaitsCreation reports whether Salvage has removed the stream's configuration.
func (s Store) AwaitsCreation() bool {
	return !s.exists(server.JetStreamMetaFile) && s.exists(originalsDir)
}
