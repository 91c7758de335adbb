package storecheck

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// EndsFile lists the End of each stream of a running single server, so that the start after a crash can tell lost messages from
// an interrupted write. Like sealFile, it is stored among the streams, and any NATS server removes it when it starts. A later entry
// replaces an earlier one, and an entry with the size 0 removes it. Numbers are little-endian.
//
//	| CRC-32 of the rest 4 | name length 1 | block 8 | size 8 | head 22 | oldest: block 8, size 8, time 8 | name |
const EndsFile = ".weir-ends"

const (
	endOldestOffset = 21 + blockfile.PrefixBytes
	endHeaderBytes  = endOldestOffset + 24
)

// End describes the part of a stream's newest block that has been synced.
type End struct {
	Block uint64 `json:"block"`
	Size  int64  `json:"size"`
	// Head is the start of the block. It changes when a purge replaces the block with a smaller one.
	Head [blockfile.PrefixBytes]byte `json:"head"`
	// Oldest is zero if the stream has only one block.
	Oldest OldestBlock `json:"oldest,omitzero"`
}

// EndsPath returns the path of EndsFile.
func EndsPath(dataDir string) string { return filepath.Join(streamsDir(dataDir), EndsFile) }

// RemoveEnds durably removes EndsFile, if it exists.
func RemoveEnds(dataDir string) error { return remove(EndsPath(dataDir)) }

// AppendEnd appends an entry of EndsFile.
func AppendEnd(b []byte, stream string, e End) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint64(append(b, 0, 0, 0, 0, byte(len(stream))), e.Block)
	b = append(binary.LittleEndian.AppendUint64(b, uint64(e.Size)), e.Head[:]...)
	for _, n := range [...]uint64{e.Oldest.Block, uint64(e.Oldest.Size), uint64(e.Oldest.Time)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = append(b, stream...)
	binary.LittleEndian.PutUint32(b[start:], crc32.ChecksumIEEE(b[start+crc32.Size:]))
	return b
}

// LoadEnds returns the entries of EndsFile by stream. It returns none if the file is missing or damaged.
func LoadEnds(dataDir string) map[string]End {
	b, _ := os.ReadFile(EndsPath(dataDir)) // handled like an empty file
	return parseEnds(b)
}

func parseEnds(b []byte) map[string]End {
	ends := map[string]End{}
	for len(b) > endHeaderBytes && len(b) >= endHeaderBytes+int(b[4]) {
		entry := b[:endHeaderBytes+int(b[4])]
		if crc32.ChecksumIEEE(entry[crc32.Size:]) != binary.LittleEndian.Uint32(entry) {
			if len(bytes.TrimLeft(b[len(entry):], "\x00")) > 0 { // a later entry can have removed any stream
				return nil
			}
			break
		}
		name := string(entry[endHeaderBytes:])
		number := func(at int) uint64 { return binary.LittleEndian.Uint64(entry[at:]) }
		oldest := OldestBlock{number(endOldestOffset), int64(number(endOldestOffset + 8)), int64(number(endOldestOffset + 16))}
		e := End{number(5), int64(number(13)), [blockfile.PrefixBytes]byte(entry[21:]), oldest}
		if ends[name], b = e, b[len(entry):]; e.Size <= 0 || !filepath.IsLocal(name) {
			delete(ends, name)
		}
	}
	return ends
}

// lastPossible returns a sequence that no message of the block can have exceeded.
func (e End) lastPossible() uint64 {
	first := blockfile.Record(e.Head[:]).Sequence() &^ (blockfile.Tombstone | blockfile.Erased)
	return first + uint64(e.Size)/(blockfile.PrefixBytes+blockfile.ChecksumBytes)
}

// CheckEnd returns a *Damage if a closed stream ends before e, or has lost its oldest block. NATS creates a block before it removes the previous one.
func (s Store) CheckEnd(e End) error {
	if Store(filepath.Dir(string(s))).exists("." + s.Name()) { // NATS is deleting the stream
		return nil
	}
	if !s.Exists() {
		return s.MissingDirectory(e.lastPossible())
	}
	numbers, err := s.blocks()
	switch {
	case err != nil || s.isBeingPurged():
		return classify(err)
	case s.hasLostOldest(e, numbers):
		return &Damage{Cause: s.blockPath(e.Oldest.Block) + " is missing or empty", End: &e}
	case len(numbers) > 0 && numbers[len(numbers)-1] > e.Block:
		return nil
	}
	d, path := &Damage{End: &e, Last: e.lastPossible()}, s.blockPath(e.Block)
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		d.Cause = path + " is missing"
		return d
	}
	if err != nil {
		return classify(err)
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, blockfile.PrefixBytes))
	info, statErr := f.Stat()
	if err = errors.Join(err, statErr); err != nil || info.Size() >= e.Size || !bytes.HasPrefix(e.Head[:], head) {
		return classify(err)
	}
	d.Cause = fmt.Sprintf("%s is truncated from %d to %d bytes", path, e.Size, info.Size())
	return d
}

// isBeingPurged reports whether a crash has interrupted a purge, during which NATS keeps the blocks in other directories.
func (s Store) isBeingPurged() bool {
	entries, _ := os.ReadDir(string(s)) // CheckFiles reports an unreadable directory
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && strings.HasPrefix(e.Name(), "__") })
}

// CheckEnds checks the streams of a single server after a crash. NATS removes EndsFile, so the damage is stored in the streams'
// notes and in the inventory, where the other checks find it.
func (inventory Inventory) CheckEnds(dataDir string, ends map[string]End) error {
	for name, e := range ends {
		s := Stream(dataDir, name)
		err := s.CheckEnd(e)
		switch d, damaged := errors.AsType[*Damage](err); {
		case !damaged:
		case !s.Exists():
			inventory[name], err = &Listing{Missing: true, Last: d.Last}, nil
		case d.End != nil:
			noted := cmp.Or(s.Noted(), d)
			noted.End, noted.Last = d.End, max(noted.Last, d.Last)
			err = s.Note(noted)
		default:
			err = nil // the other checks report it
		}
		if err != nil {
			return err
		}
	}
	return nil
}
