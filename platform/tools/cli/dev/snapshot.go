package dev

import (
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/tools/cli/modulebuild"
)

// snapshot returns a fingerprint of the names, sizes and times of the project's sources. It treats an inaccessible file
// as missing.
func (l *loop) snapshot() uint64 {
	h := fnv.New64a()
	_ = filepath.WalkDir(l.options.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // it was removed between listing and looking
		}
		name := d.Name()
		if d.IsDir() {
			if path != l.options.Dir && passedOver(path) {
				return fs.SkipDir
			}
			return nil
		}
		if modulebuild.Ignored(path) || (strings.HasSuffix(name, ".wasm") && modulebuild.Module{Path: path, Command: l.options.Build}.Buildable()) {
			return nil
		}
		if info, err := d.Info(); err == nil && !modulebuild.IsOwnOutput(info) {
			fmt.Fprintln(h, path, info.Size(), info.ModTime().UnixNano())
		}
		return nil
	})
	if info, err := os.Stat(l.options.Pipeline); err == nil {
		fmt.Fprintln(h, info.Size(), info.ModTime().UnixNano())
	}
	return h.Sum64()
}

// passedOver reports whether a directory contains nothing that a build reads.
func passedOver(path string) bool {
	return modulebuild.Ignored(path) || filepath.Base(path) == "testdata"
}
