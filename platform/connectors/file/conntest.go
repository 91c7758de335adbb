package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Try checks that files can be written.
func (s *Sink) Try(ctx context.Context) (saw string, err error) {
	if s.cfg.Bucket != nil {
		for _, err := range s.cfg.Bucket.List(ctx, s.cfg.Path, "") {
			if err != nil {
				return "", err
			}
			break
		}
		return "the bucket can be listed; write access is only verified by the first upload", nil
	}
	if s.cfg.Path == Stdio {
		return "standard output of the server", nil
	}
	path, err := s.cfg.Files.Resolve(s.cfg.Path)
	if err != nil {
		return "", err
	}
	if !s.folder {
		f, err := s.cfg.Files.OpenFile(path, os.O_WRONLY, 0) // without creating it
		if err == nil {
			return "the file exists and will be appended to", f.Close()
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		parent := filepath.Dir(path)
		if info, err := os.Stat(parent); err != nil || !info.IsDir() {
			return "", fmt.Errorf("the parent directory %s does not exist", parent)
		}
		return "the file will be created", writable(parent)
	}
	saw = "the directory exists"
	for at := filepath.Clean(path); ; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		if errors.Is(err, fs.ErrNotExist) {
			saw = "the directory will be created"
			continue
		}
		if err == nil && !info.IsDir() {
			err = fmt.Errorf("%s is a file, not a directory", at)
		}
		if err == nil {
			err = writable(at)
		}
		return saw, err
	}
}
