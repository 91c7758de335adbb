package blob

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
)

// probeFolder holds what Probe writes; no pipeline's uid is such a name.
const probeFolder = "weir-probe"

// Probe writes, reads and deletes a small object: what a store must allow.
func Probe(ctx context.Context, s Store) (err error) {
	content := make([]byte, 16)
	_, _ = rand.Read(content) // never fails, see crypto/rand
	name := probeFolder + "/" + hex.EncodeToString(content)
	if _, err := PutBytes(ctx, s, name, content); err != nil {
		return fmt.Errorf("test write: %w", err)
	}
	defer func() {
		if derr := s.Delete(ctx, name); derr != nil {
			err = errors.Join(err, fmt.Errorf("test delete: %w", derr))
		}
	}()
	got, err := ReadRange(ctx, s, name, 0, -1)
	if err != nil {
		return fmt.Errorf("test read: %w", err)
	}
	if !bytes.Equal(got, content) {
		return fmt.Errorf("the data read from object %s does not match the data that was written", name)
	}
	return nil
}

// HonorsConditions reports whether the store rejects a second write of an object. Some S3-compatible stores ignore
// If-None-Match.
func HonorsConditions(ctx context.Context, s Store) (bool, error) {
	name := probeFolder + "/" + rand.Text()
	if _, err := PutBytes(ctx, s, name, []byte("first")); err != nil {
		return false, fmt.Errorf("test write: %w", err)
	}
	_, err := PutBytes(ctx, s, name, []byte("second"))
	honored := errors.Is(err, ErrExists)
	if honored {
		err = nil
	}
	if err = errors.Join(err, s.Delete(ctx, name)); err != nil {
		return false, fmt.Errorf("test conditional write: %w", err)
	}
	return honored, nil
}
