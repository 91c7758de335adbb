package file

import (
	"path"
	"strings"
)

// selection describes the names that a path selects: a file, everything below a directory, or the matches of a pattern.
type selection struct {
	prefix  string // of all names
	pattern string // empty if there is none

	partitions []string // see isVisible
}

const patternSigns = "*?["

// selectionOf parses a path. If folder is set, the path cannot be a single file.
func selectionOf(text string, folder bool, partitions ...string) selection {
	if i := strings.IndexAny(text, patternSigns); i >= 0 {
		return selection{text[:i], strings.TrimSuffix(text, "/"), partitions}
	}
	if folder && text != "" && !strings.HasSuffix(text, "/") {
		text += "/"
	}
	return selection{prefix: text, partitions: partitions}
}

// folder returns the directory that contains all names. It is empty or ends in a slash.
func (s selection) folder() string { return s.prefix[:strings.LastIndexByte(s.prefix, '/')+1] }

// has reports whether a name is selected.
func (s selection) has(name string) bool {
	if name == s.prefix && s.pattern == "" {
		return true
	}
	if !strings.HasPrefix(name, s.prefix) || !isVisible(name[len(s.folder()):], s.partitions) {
		return false
	}
	if s.pattern == "" {
		return s.prefix == "" || strings.HasSuffix(s.prefix, "/") || name[len(s.prefix)] == '/'
	}
	for at := name; at != "" && len(at) >= len(s.prefix); at = at[:max(strings.LastIndexByte(at, '/'), 0)] {
		if ok, _ := path.Match(s.pattern, at); ok { // the name or one of its parent directories
			return true
		}
	}
	return false
}

// mayContain reports whether files below a directory can be selected.
func (s selection) mayContain(dir string) bool {
	parts := strings.Split(s.pattern, "/")
	matched, _ := path.Match(strings.Join(parts[:min(len(parts), strings.Count(dir, "/")+1)], "/"), dir)
	return matched || s.has(dir)
}
