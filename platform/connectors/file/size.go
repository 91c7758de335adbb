package file

import (
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// TotalSize returns the bytes in the local files that a path selects. It is an input for estimates, so it
// skips the files that it cannot examine.
func TotalSize(files connector.Files, path string) (bytes int64) {
	if rest, ok := strings.CutPrefix(path, "file:/"); ok {
		path = "/" + strings.TrimLeft(rest, "/")
	}
	names := []string{path}
	if hasWildcards(path) {
		names, _ = glob(files, path)
	}
	names, _ = expand(files, names)
	for _, name := range names[:min(len(names), maxFiles)] {
		if info, err := files.Stat(name); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}
