package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// leaveBehind moves a folder of a former process into another, from where discard
// deletes it: with gigabytes in it that may take the disk longer than all else of a start.
func leaveBehind(dir, former string) error {
	if err := os.MkdirAll(former, 0o700); err != nil {
		return fmt.Errorf("cannot create a directory for files awaiting deletion: %w", err)
	}
	to, err := os.MkdirTemp(former, "")
	if err == nil {
		err = os.Rename(dir, filepath.Join(to, filepath.Base(dir)))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot move %s to the directory of files awaiting deletion: %w", dir, err)
	}
	return nil
}

// discard deletes a folder file by file, until ctx ends. After each it rests as long
// as that took: checkpoints are synced on the same disk, and wait for it.
func discard(ctx context.Context, dir string) error {
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err = errors.Join(err, ctx.Err()); err != nil || d.IsDir() {
			return err
		}
		begin := time.Now()
		if err := os.Remove(path); err != nil {
			return err
		}
		select {
		case <-time.After(time.Since(begin)):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
