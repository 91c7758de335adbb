package storecheck

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// noteFile is the JSON form of a Damage that was found while NATS had the store open. NATS may since have written an index that
// conceals the damage.
const noteFile = "weir-damage"

// Note makes the next check of the closed store read all blocks, and fail unless the damage is gone.
func (s Store) Note(d *Damage) error {
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	return durable.Replace(s.path(noteFile), bytes.NewReader(text), 0o600)
}

// NoteCorrupt keeps a copy of a block that NATS is about to cut, and notes the messages after the cut as missing.
func NoteCorrupt(path string) error {
	s := Store(filepath.Dir(filepath.Dir(path)))
	n, _ := blockfile.Number(filepath.Base(path))
	b, err := s.scanBlock(n)
	if err != nil || b.holes == nil || b.holes[0].open {
		return err
	}
	d := s.holeDamage(b, b.holes[0])
	if b.holes[0].resumed != 0 {
		d.Missing = Range{b.last(), b.last()}
	}
	return errors.Join(keepOriginal(path), s.Note(d))
}

// Noted returns the damage of the last call of Note, or nil.
func (s Store) Noted() *Damage {
	if !s.exists(noteFile) {
		return nil
	}
	d := damagef("%s records earlier damage", s.path(noteFile))
	if text, err := os.ReadFile(s.path(noteFile)); err == nil {
		_ = json.Unmarshal(text, d) // the file's existence is what counts
	}
	return d
}
