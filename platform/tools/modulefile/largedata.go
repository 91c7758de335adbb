package modulefile

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/store/modules/bundle"
)

// largeDataAsset has the format of dataAsset. It contains files that dataAsset lists as omitted, each compressed with gzip.
const largeDataAsset = sourcesFolder + "large-data"

// maxLargeDataBytes bounds largeDataAsset together with the project's assets and the other files of its packages.
const maxLargeDataBytes = 24 << 20

// largeData compresses the omitted data of the packages that the project itself imports. Other packages often never read
// theirs, and it would occupy the memory of every instance.
func (c *collector) largeData(script string, imports []string) (map[string][]byte, error) {
	room := maxLargeDataBytes - c.codeBytes - c.dataBytes - directorySize(filepath.Join(filepath.Dir(script), bundle.FolderName))
	all, seen := map[string][]byte{}, map[string]bool{}
	for _, module := range slices.Sorted(slices.Values(imports)) {
		name, _, _ := strings.Cut(module, ".")
		if seen[name] || c.sites[name] == nil {
			continue
		}
		seen[name] = true
		files, size, err := c.compress(name, room)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, files)
		room -= size
	}
	return all, nil
}

// compress returns the omitted data files of a package, or none if they exceed a limit.
func (c *collector) compress(name string, limit int64) (files map[string][]byte, size int64, _ error) {
	paths, err := filesOf(c.sites[name], name)
	if err != nil {
		return nil, 0, err
	}
	files, w := map[string][]byte{}, gzip.NewWriter(nil)
	for _, path := range paths {
		if content, listed := c.data[path]; !listed || content != nil || isNative(path) {
			continue
		}
		content, err := fs.ReadFile(c.sites[name], path)
		if err != nil {
			return nil, 0, err
		}
		var compressed bytes.Buffer
		w.Reset(&compressed)
		_, err = w.Write(content)
		err = errors.Join(err, w.Close())
		if size += int64(compressed.Len()); err != nil || size > limit {
			return nil, 0, err
		}
		files[path] = compressed.Bytes()
	}
	return files, size, nil
}

// directorySize ignores errors, which reading the directory reports later.
func directorySize(dir string) (size int64) {
	_ = filepath.WalkDir(dir+string(filepath.Separator), func(path string, _ fs.DirEntry, _ error) error {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			size += info.Size()
		}
		return nil
	})
	return size
}
