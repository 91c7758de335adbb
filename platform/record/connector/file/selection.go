package file

import (
	"path"
	"strings"
)

// selection says which names a path means: a file, all below a folder, or what matches a pattern.
type selection struct {
	prefix  string // of all names
	pattern string // empty: there is none
}

const patternSigns = "*?["

// selectionOf reads a path; folder: it cannot be a single file.
func selectionOf(text string, folder bool) selection {
	if i := strings.IndexAny(text, patternSigns); i >= 0 {
		return selection{text[:i], strings.TrimSuffix(text, "/")}
	}
	if folder && text != "" && !strings.HasSuffix(text, "/") {
		text += "/"
	}
	return selection{prefix: text}
}

// folder is the one that all names lie in; empty or ending in a slash.
func (s selection) folder() string { return s.prefix[:strings.LastIndexByte(s.prefix, '/')+1] }

// has tells whether a name is meant. Parts that begin with a dot or a line are of files that
// are still written, or of notes beside the data.
func (s selection) has(name string) bool {
	if name == s.prefix && s.pattern == "" {
		return true
	}
	if !strings.HasPrefix(name, s.prefix) {
		return false
	}
	for part := range strings.SplitSeq(name[len(s.folder()):], "/") {
		if part == "" || hidden(part) {
			return false
		}
	}
	if s.pattern == "" {
		return s.prefix == "" || strings.HasSuffix(s.prefix, "/") || name[len(s.prefix)] == '/'
	}
	for at := name; at != "" && len(at) >= len(s.prefix); at = at[:max(strings.LastIndexByte(at, '/'), 0)] {
		if ok, _ := path.Match(s.pattern, at); ok { // the name, or a folder that it lies in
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

func hidden(part string) bool { return part[0] == '.' || part[0] == '_' }
