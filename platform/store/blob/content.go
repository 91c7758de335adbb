package blob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
)

// PutContent stores an object whose name is derived from its content. An existing object is compared with the content,
// and is replaced if it differs: a power failure, or a store whose writes are not atomic, can leave it incomplete.
func PutContent(ctx context.Context, s Store, name string, content []byte) error {
	return PutVerified(ctx, s, name, content, func(stored []byte) bool { return bytes.Equal(stored, content) })
}

// PutVerified is like PutContent for an object that has several valid encodings.
func PutVerified(ctx context.Context, s Store, name string, content []byte, valid func(stored []byte) bool) error {
	_, err := PutBytes(ctx, s, name, content)
	if !errors.Is(err, ErrExists) {
		return err
	}
	stored, err := ReadRange(ctx, s, name, 0, -1)
	if err == nil && valid(stored) {
		return nil
	}
	if err == nil {
		err = s.Delete(ctx, name)
	}
	if err == nil || errors.Is(err, ErrNotFound) {
		_, err = PutBytes(ctx, s, name, content)
	}
	if err != nil {
		return fmt.Errorf("verify existing object %s: %w", name, err)
	}
	return nil
}
