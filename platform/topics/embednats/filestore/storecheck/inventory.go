package storecheck

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamindex"
)

const (
	// inventoryFile is the JSON form of an Inventory, followed by its CRC-32.
	inventoryFile = "shutdown-inventory"
	// maxSummedBytes limits the files that a shutdown and the next start read for their checksums. Smaller files come first.
	maxSummedBytes = 64 << 20
)

// Inventory lists the files that a graceful shutdown has left, by the name of their store. Without it, a missing end of a stream
// cannot be told from a write that a crash has interrupted.
type Inventory map[string]*Listing

// Listing is the part of an Inventory for one store.
type Listing struct {
	// Index is the checksum of NATS's index.
	Index [blockfile.ChecksumBytes]byte `json:"index"`
	Files map[string]*listedFile        `json:"files"`
	// Last is the last sequence.
	Last uint64 `json:"last,omitempty"`
	// Consumers has the names of the durable consumers.
	Consumers []string `json:"durable_consumers,omitempty"`
	// Missing means that the stream's directory has been found missing.
	Missing bool `json:"missing,omitempty"`
	// DamagedConsumers means that a consumer has been found damaged. Like Missing, it outlasts the seal.
	DamagedConsumers bool `json:"damaged_consumers,omitempty"`
	sealed           bool // see Seal
}

type listedFile struct {
	Size int64   `json:"size"`
	CRC  *uint32 `json:"crc,omitempty"`
	path string
}

// LoadInventory returns an empty inventory if the file is missing or damaged.
func LoadInventory(dataDir string) Inventory {
	inventory := Inventory{}
	text, checksum := readInventory(dataDir)
	if json.Unmarshal(text, &inventory) != nil {
		return Inventory{}
	}
	sealed := isSealed(dataDir, checksum)
	for _, l := range inventory {
		l.sealed = sealed
	}
	return inventory
}

// readInventory returns nil if the file is missing or damaged.
func readInventory(dataDir string) (text, checksum []byte) {
	b, _ := os.ReadFile(filepath.Join(dataDir, inventoryFile)) // handled like an empty file
	end := len(b) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, nil
	}
	return b[:end], b[end:]
}

// Keep returns the listing of a stream that stays offline, or nil.
func (inventory Inventory) Keep(s Store, d *Damage) *Listing {
	l := inventory[s.Name()]
	if l != nil {
		l.Missing, l.DamagedConsumers = !s.Exists(), d.Consumers != nil
		if !l.sealed && !l.Missing && !l.DamagedConsumers {
			l.Consumers = nil // the next seal must not cover outdated entries
		}
	}
	return l
}

// Write durably replaces the inventory in a data directory. A store's listing must be removed before the store changes.
func (inventory Inventory) Write(dataDir string) error {
	path := filepath.Join(dataDir, inventoryFile)
	if len(inventory) == 0 {
		return remove(path)
	}
	b, err := json.Marshal(inventory)
	if err != nil {
		return err
	}
	return durable.Replace(path, bytes.NewReader(binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))), 0o600)
}

// remove durably removes a file, if it exists.
func remove(path string) error {
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// Add lists stores that NATS has closed. It passes the files and directories that changed after a time to sync.
func (inventory Inventory) Add(stores []Store, synced time.Time, sync func(path string) error) error {
	var all []*listedFile
	for _, s := range stores {
		index, _ := streamindex.LoadIndex(string(s))
		listing := &Listing{Index: index.Checksum, Last: index.Last, Files: map[string]*listedFile{}}
		err := s.walk(func(name string, entry fs.DirEntry) error {
			info, err := entry.Info()
			if err != nil || !entry.IsDir() && !isListed(name) {
				return err
			}
			if !entry.IsDir() {
				listing.Files[name] = &listedFile{Size: info.Size(), path: s.path(name)}
			}
			if info.ModTime().After(synced) {
				return sync(s.path(name))
			}
			return nil
		})
		if err != nil {
			return err
		}
		inventory[s.Name()], all = listing, slices.AppendSeq(all, maps.Values(listing.Files))
	}
	slices.SortFunc(all, func(a, b *listedFile) int { return cmp.Compare(a.Size, b.Size) })
	for budget := int64(maxSummedBytes); len(all) > 0 && all[0].Size <= budget; all = all[1:] {
		content, err := os.ReadFile(all[0].path)
		if err != nil {
			return err
		}
		all[0].CRC, budget = new(crc32.ChecksumIEEE(content)), budget-all[0].Size
	}
	return nil
}

// isListed reports whether a file is a block, or a snapshot or other state of Raft. NATS can do without the others.
func isListed(name string) bool {
	dir, base := filepath.Split(name)
	return dir == blockDir+"/" && strings.HasSuffix(base, blockfile.Suffix) || dir == "" && strings.HasSuffix(base, ".idx") || isSnapshot(name)
}

func isSnapshot(name string) bool {
	return strings.HasPrefix(name, "snapshots/snap.") && !strings.HasSuffix(name, ".tmp")
}

// walk visits the store's files and directories with their relative names.
func (s Store) walk(visit func(name string, entry fs.DirEntry) error) error {
	root := string(s) + string(filepath.Separator) // follows a symbolic link
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return visit(strings.TrimPrefix(path, root), entry)
	})
}

// appliesTo reports whether the listing describes a store. Blocks with another index mean that the store was restored from a copy,
// or used by a release that writes no inventory.
func (l *Listing) appliesTo(index streamindex.Stored, blocks []uint64) bool {
	return l != nil && (index.Checksum == l.Index || blocks == nil)
}

func (s Store) compare(files map[string]*listedFile) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path, want := s.path(name), files[name]
		info, err := os.Stat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return damagef("%s is missing", path)
		case err != nil:
			return err
		case info.Size() < want.Size:
			return damagef("%s is truncated from %d to %d bytes", path, want.Size, info.Size())
		case want.CRC == nil:
			continue
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if crc32.ChecksumIEEE(content[:min(want.Size, int64(len(content)))]) != *want.CRC && !s.isIntactBlock(name) {
			return damagef("%s is corrupt: its checksum has changed since the last shutdown", path)
		}
	}
	return nil
}

// isIntactBlock accepts a block that was damaged at the shutdown, and has been restored since.
func (s Store) isIntactBlock(name string) bool {
	n, ok := blockfile.Number(filepath.Base(name))
	if !ok {
		return false
	}
	b, err := s.scanBlock(n)
	return err == nil && b.holes == nil
}
