package file

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// glob is filepath.Glob for a pattern with wildcards, but authorizes every directory that it lists.
func glob(files connector.Files, pattern string) ([]string, error) {
	if _, err := filepath.Match(pattern, ""); err != nil {
		return nil, err
	}
	parent, last := filepath.Split(pattern)
	switch {
	case parent == "":
		parent = "."
	case len(parent) > 1:
		parent = parent[:len(parent)-1]
	}
	dirs := []string{parent}
	if hasWildcards(parent) {
		var err error
		if dirs, err = glob(files, parent); err != nil {
			return nil, err
		}
	}
	var names []string
	for _, dir := range dirs {
		entries, err := files.ReadDir(dir)
		if errors.Is(err, connector.ErrPermanent) { // like filepath.Glob, it ignores I/O errors
			return nil, err
		}
		for _, e := range entries {
			matched, err := filepath.Match(last, e.Name())
			if err != nil {
				return nil, err
			}
			if matched {
				names = append(names, filepath.Join(dir, e.Name()))
			}
		}
	}
	return names, nil
}

func hasWildcards(path string) bool { return strings.ContainsAny(path, patternSigns+`\`) }

// expand replaces each directory by the files below it, except hidden ones.
func expand(files connector.Files, names []string, partitions ...string) ([]string, error) {
	var found []string
	for _, name := range names {
		if info, err := files.Stat(name); err != nil || !info.IsDir() {
			found = append(found, name) // an error is reported when the file is opened
			continue
		}
		for dirs := []string{""}; len(dirs) > 0; dirs = dirs[1:] {
			entries, err := files.ReadDir(filepath.Join(name, dirs[0]))
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				switch path := filepath.Join(dirs[0], e.Name()); {
				case unlisted(e.Name(), e.IsDir()):
				case e.IsDir():
					dirs = append(dirs, path)
				case isVisible(filepath.ToSlash(path), partitions):
					found = append(found, filepath.Join(name, path))
				}
			}
		}
	}
	return found, nil
}

// leavesDirectory reports whether a symbolic link points to a directory outside the watched one. Links to directories are not
// followed, because their files would be read under both names.
func (s *Source) leavesDirectory(link string) bool {
	if info, err := s.cfg.Files.Stat(link); err != nil || !info.IsDir() {
		return false
	}
	resolve := func(path string) string {
		path, _ = filepath.Abs(path)
		path, _ = filepath.EvalSymlinks(path) // empty if the directory has just been deleted
		return path + string(filepath.Separator)
	}
	return !strings.HasPrefix(resolve(link), resolve(s.want.folder()))
}
