package modulefile

import (
	"fmt"
	"path/filepath"
	"strings"
)

// CheckNames returns an error if different files would become the same module, which is named after the base name of
// its file. Relative paths start at dir.
func CheckNames(dir string, paths []string) error {
	files := map[string]string{}
	for _, path := range paths {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, filepath.FromSlash(path))
		}
		name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
		if other, taken := files[name]; taken && other != path && !sameModule(other, path) {
			return fmt.Errorf("%s and %s would both become module %q; rename one of the files", other, path, name)
		}
		files[name] = path
	}
	return nil
}

func sameModule(a, b string) bool {
	x, errA := Digest(a)
	y, errB := Digest(b)
	return errA == nil && errB == nil && x == y
}
