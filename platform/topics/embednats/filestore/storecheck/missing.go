package storecheck

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/base/durable"
)

// sealFile has the checksum of the inventory. NATS removes it when it starts, because a leading dot marks a deleted stream. The
// file therefore proves that no other release has deleted a stream or changed a consumer since the inventory was written.
const sealFile = ".weir-inventory"

// Seal marks the stored inventory as a complete description of the streams, until any NATS server opens them.
func Seal(dataDir string) error {
	_, checksum := readInventory(dataDir)
	err := os.WriteFile(filepath.Join(streamsDir(dataDir), sealFile), checksum, 0o600) // losing it causes no false report
	if errors.Is(err, fs.ErrNotExist) {
		return nil // there are no streams
	}
	return err
}

func isSealed(dataDir string, checksum []byte) bool {
	streams := Store(streamsDir(dataDir))
	if !streams.Exists() { // NATS keeps this directory even without streams
		return true
	}
	seal, err := os.ReadFile(streams.path(sealFile))
	return err == nil && bytes.Equal(seal, checksum)
}

// Missing returns the damage of the listed streams that have no directory.
func (inventory Inventory) Missing(dataDir string) map[Store]*Damage {
	missing := map[Store]*Damage{}
	for name, l := range inventory {
		if s := Stream(dataDir, name); (l.sealed || l.Missing) && !s.Exists() {
			missing[s] = s.MissingDirectory(l.Last)
		}
	}
	return missing
}

// MissingDirectory returns the damage of a stream that has lost its directory, and had messages up to a sequence.
func (s Store) MissingDirectory(last uint64) *Damage {
	return &Damage{Cause: "the directory " + string(s) + " is missing", Last: last}
}

// Recreate creates the missing directory of a stream, so that Salvage keeps the lost sequences from being reused.
func (s Store) Recreate(d *Damage) error {
	if err := durable.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return s.Note(d)
}
