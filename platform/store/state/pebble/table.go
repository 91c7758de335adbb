package pebble

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sort"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// table is a file of the LSM of which the index is in memory, and mostly the filter,
// so that a hash costs one read of a block. Blocks stand one behind the other, each
// with five bytes of its own: how it is compressed, and a checksum.
type table struct {
	name        string
	file        vfs.File
	rows        int
	first, last uint64   // hashes
	ends        []uint64 // by block: not below its last row, nor above the next one's first
	begins      []uint32 // of blocks, and the end of the last
	filter      []byte   // nil: it is not in memory
	filterAt    block.Handle
	holds       int // sets that it is in; see newest
}

func (b *Backend) openTable(info *pebble.SSTableInfo) (t *table, err error) {
	name := tableName(info)
	path := filepath.Join(b.dir, lsmFolder, name)
	layout, rows, err := b.layoutOf(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the layout of table %s: %w", name, err)
	}
	file, err := b.options.FS.Open(path, vfs.RandomReadsOption)
	if err != nil {
		return nil, err
	}
	t = &table{name: name, file: withPrefetching(file), rows: rows, first: hashOf(info.Smallest.UserKey), last: hashOf(info.Largest.UserKey)}
	if len(layout.Filter) > 0 {
		t.filterAt = layout.Filter[0].Handle
	}
	if err := t.readIndex(layout); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return t, nil
}

func tableName(info *pebble.SSTableInfo) string { return info.BackingSSTNum.String() + ".sst" }

func (b *Backend) layoutOf(path string) (layout *sstable.Layout, rows int, err error) {
	r, err := b.openReader(path)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	properties, err := r.ReadPropertiesBlock(context.Background(), nil)
	if err != nil {
		return nil, 0, err
	}
	layout, err = r.Layout()
	return layout, int(properties.NumEntries), err
}

// openReader is Pebble's way to read a file.
func (b *Backend) openReader(path string) (*sstable.Reader, error) {
	file, err := b.options.FS.Open(path)
	if err != nil {
		return nil, err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, b.options.MakeReaderOptions())
	if err != nil {
		return nil, errors.Join(err, readable.Close())
	}
	return r, nil
}

func (t *table) readIndex(layout *sstable.Layout) error {
	t.ends, t.begins = make([]uint64, 0, len(layout.Data)), make([]uint32, 0, len(layout.Data)+1)
	var buf []byte
	var rows blockRows
	end := uint64(0)
	for _, h := range layout.Index {
		data, err := t.read(&buf, h, false)
		if err != nil {
			return err
		}
		for rows.begin(data); rows.next(); {
			at, _ := block.DecodeHandle(rows.value)
			if at.Offset != end || at.Offset+at.Length > math.MaxUint32-block.TrailerLen {
				return fmt.Errorf("table %s: unexpected block at offset %d (%d bytes); the previous block ends at offset %d", t.name, at.Offset, at.Length, end)
			}
			end = at.Offset + at.Length + block.TrailerLen
			t.ends, t.begins = append(t.ends, hashOf(rows.key)), append(t.begins, uint32(at.Offset))
		}
	}
	t.begins = append(t.begins, uint32(end))
	return nil
}

// readFilter brings the filter to memory.
func (t *table) readFilter() error {
	if t.filter != nil || t.filterAt.Length == 0 {
		return nil
	}
	var buf []byte
	data, err := t.read(&buf, t.filterAt, false)
	t.filter = data
	return err
}

// filterPolicy reads filters of any number of bits.
var filterPolicy = bloom.FilterPolicy(bloomBits)

// mayHold asks the filter for the prefix of rows.
func (t *table) mayHold(prefix []byte) bool {
	return t.filter == nil || filterPolicy.MayContain(pebble.TableFilter, t.filter, prefix)
}

// addHashes reads the whole file.
func (t *table) addHashes(to *filter) error {
	var buf []byte
	var rows blockRows
	last, some := uint64(0), false
	size := min(max(t.begins[len(t.ends)], readAheadBytes), scanBytes)
	sequential := table{name: t.name, file: &readAheadFile{File: t.file, buffer: make([]byte, 0, size)}}
	for i := range t.ends {
		data, err := sequential.read(&buf, t.handle(i), false)
		if err != nil {
			return err
		}
		for rows.begin(data); rows.next() && rows.key[0] == tagRow; {
			if hash := hashOf(rows.key); hash != last || !some {
				to.add(hash)
				last, some = hash, true
			}
		}
	}
	return nil
}

// blockOf is the first block that may have rows of a hash.
func (t *table) blockOf(hash uint64) int {
	return sort.Search(len(t.ends), func(i int) bool { return t.ends[i] >= hash })
}

func (t *table) handle(i int) block.Handle {
	return block.Handle{Offset: uint64(t.begins[i]), Length: uint64(t.begins[i+1]-t.begins[i]) - block.TrailerLen}
}

// read reads a block into buf, which grows. With prefetch, it can return errPrefetching instead of waiting for the disk.
func (t *table) read(buf *[]byte, h block.Handle, prefetch bool) (_ []byte, err error) {
	n := int(h.Length) + block.TrailerLen
	if cap(*buf) < n {
		*buf = make([]byte, n)
	}
	data := (*buf)[:n]
	if f, ok := t.file.(prefetcher); ok && prefetch {
		err = f.readOrPrefetch(data, int64(h.Offset))
	} else {
		_, err = t.file.ReadAt(data, int64(h.Offset))
	}
	if errors.Is(err, errPrefetching) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read block %d of table %s: %w", h.Offset, t.name, err)
	}
	if err := block.ValidateChecksum(block.ChecksumTypeCRC32c, data, h); err != nil {
		return nil, fmt.Errorf("cannot read table %s: %w", t.name, err)
	}
	if kind := data[h.Length]; kind != 0 {
		return nil, fmt.Errorf("cannot read table %s: block %d uses unsupported compression %d", t.name, h.Offset, kind)
	}
	return data[:h.Length], nil
}
