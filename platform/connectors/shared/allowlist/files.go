package allowlist

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

const separator = string(filepath.Separator)

// File authorizes a path. The decision applies to the file that the operating system would open.
func (l *Limits) File(path string) (connector.Location, error) {
	if l == nil || l.folders == "" && l.protected == nil && !l.readToken {
		return connector.Location{Path: path}, nil
	}
	if l.readToken {
		return connector.Location{}, &Denial{l.namespace, "file " + path, "a token with the read role cannot access the server's files", "use a token with the deploy role, or load the data into a topic with a pipeline"}
	}
	resolved, broken := resolve(path)
	if l.protected.containsFile(resolved) {
		return connector.Location{}, &Denial{l.namespace, "file " + path, "the server's data directory and keys are protected", "use a directory outside the server's data directory"}
	}
	if l.folders == "" {
		return connector.Location{Path: resolved}, broken
	}
	for _, root := range l.roots {
		if root, err := resolve(root); err == nil && contains(root, resolved) {
			return connector.Location{Path: resolved, Root: l.protected.narrow(root, resolved)}, broken
		}
	}
	missing := filepath.Clean(path) // the target of a link is not disclosed
	if !strings.HasSuffix(path, "/") {
		missing = filepath.Dir(missing)
	}
	if absolute, err := filepath.Abs(missing); err == nil {
		missing = absolute
	}
	return connector.Location{}, &Refusal{Namespace: l.namespace, What: "file " + path, Limit: "directories", Is: l.folders, Missing: missing}
}

// resolve returns the absolute path without symbolic links. It proceeds element by element, because ".." after a link
// refers to the parent of the link's target; filepath.Clean would remove both. Elements need not exist. At a broken
// link it returns the path of that link and an error.
func resolve(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + separator + path
	}
	volume := filepath.VolumeName(path)
	at := volume + separator
	for element := range strings.SplitSeq(filepath.FromSlash(path[len(volume):]), separator) {
		at = filepath.Join(at, element)
		if info, err := os.Lstat(at); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			continue
		}
		target, err := filepath.EvalSymlinks(at)
		if err != nil {
			return at, fmt.Errorf("%s is a broken symbolic link: %w", at, fs.ErrNotExist)
		}
		at = target
	}
	return at, nil
}

// contains reports whether path is dir or lies below it.
func contains(dir, path string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// containsFile reports whether a resolved path is protected or lies in a protected directory. Files are also compared
// by identity, which covers hard links, bind mounts and case-insensitive file systems.
func (p *Protected) containsFile(path string) bool {
	if p == nil {
		return false
	}
	var files []fs.FileInfo
	for _, protected := range p.resolvedPaths() {
		if contains(protected, path) {
			return true
		}
		if info, err := os.Stat(protected); err == nil {
			files = append(files, info)
		}
	}
	for at := path; ; at = filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil {
			if slices.ContainsFunc(files, func(f fs.FileInfo) bool { return os.SameFile(f, info) }) {
				return true
			}
			if _, err := os.Lstat(filepath.Join(at, DataDirMarker)); err == nil {
				return true
			}
		}
		if at == filepath.Dir(at) {
			return false
		}
	}
}

// resolvedPaths resolves the paths on every call, because mounted secrets are links whose targets change.
func (p *Protected) resolvedPaths() []string {
	if p == nil {
		return nil
	}
	var paths []string
	for _, path := range p.Paths {
		if path != "" {
			resolved, _ := resolve(path) // a broken link is protected under its own name
			paths = append(paths, resolved)
		}
	}
	return paths
}

// narrow returns the directory that confines operations on path: root, or if that contains protected files, the first
// directory on the way to path that contains none.
func (p *Protected) narrow(root, path string) string {
	if info, err := os.Stat(root); root == path && (err != nil || !info.IsDir()) {
		return filepath.Dir(root) // the limit names a single file, or a directory that does not exist yet
	}
	protected := p.resolvedPaths()
	rest, _ := filepath.Rel(root, path) // root contains path
	elements := strings.Split(rest, separator)
	for _, element := range elements[:len(elements)-1] {
		if !slices.ContainsFunc(protected, func(path string) bool { return contains(root, path) }) {
			break
		}
		root = filepath.Join(root, element)
	}
	return root
}
