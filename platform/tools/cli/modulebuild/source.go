package modulebuild

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// largeBytes is the size from which a file is identified by its size and modification time. Reading it on every run
// would take longer than the build.
const largeBytes = 16 << 20

// State describes whether a module is up to date with its source.
type State int

// The states.
const (
	Missing State = iota // the module has not been built
	Current
	Changed // the source has changed since the module was built
)

// Find returns a project's module with the command that last built it.
func Find(path string) Module {
	m := Module{Path: path}
	_, _, m.Command = m.noted()
	return m
}

// State compares the current source with the source that the module was built from. For a module
// that weir did not build, it compares modification times and records the result.
func (m Module) State() State {
	module, source, _ := m.noted()
	digest, built, err := m.digest()
	if err != nil {
		return Missing
	}
	now, edited, err := m.source()
	switch {
	case err != nil:
		return Changed
	case digest == module && now == source:
		return Current
	case digest == module || edited.After(built):
		return Changed
	}
	m.note(now)
	return Current
}

// digest returns the digest and the modification time of the module file.
func (m Module) digest() (digest string, at time.Time, err error) {
	info, err := os.Stat(m.Path)
	if err != nil {
		return "", at, err
	}
	b, err := os.ReadFile(m.Path)
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:]), info.ModTime(), err
}

// notes returns the path of the record of a module's source and build command. It is in the user's cache directory, so
// that the project is not modified.
func (m Module) notes() (string, error) {
	caches, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path, err := filepath.Abs(m.Path)
	sum := sha256.Sum256([]byte(path))
	return filepath.Join(caches, "weir", "built", hex.EncodeToString(sum[:])), err
}

func (m Module) noted() (module, source, command string) {
	path, err := m.notes()
	if err != nil {
		return "", "", ""
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return "", "", ""
	}
	module, rest, _ := strings.Cut(string(b), "\n")
	source, command, _ = strings.Cut(rest, "\n")
	return module, source, command
}

// note ignores errors: a module without a record is only rebuilt more often.
func (m Module) note(source string) {
	path, err := m.notes()
	if err != nil {
		return
	}
	module, _, err := m.digest()
	if err != nil || os.MkdirAll(filepath.Dir(path), 0o700) != nil {
		return
	}
	draft := fmt.Sprintf("%s.%d", path, os.Getpid())
	if os.WriteFile(draft, []byte(module+"\n"+source+"\n"+m.Command), 0o600) == nil {
		_ = os.Rename(draft, path)
	}
}

// replaced returns the directories of the replace directives in go.mod.
var replaced = lazyregexp.New(`(?m)=>\s*(\.\.?/\S*)`)

// embeds is the directive with which Go can include any file in a module.
var embeds = []byte("//go:embed ")

// source returns a digest of the names and contents of the files that a build reads, and their latest modification
// time. Tests, data, text files and pipeline files count only if Go may embed them.
func (m Module) source() (digest string, at time.Time, err error) {
	code, beside, err := m.files()
	if err != nil {
		return "", at, err
	}
	sum, embedding := sha256.New(), false
	for i := 0; i < len(code); i++ {
		text, written, err := contents(code[i].path)
		if err != nil {
			return "", at, err
		}
		if written.After(at) {
			at = written
		}
		fmt.Fprintf(sum, "%s %d\n", code[i].name, len(text))
		sum.Write(text)
		if !embedding && filepath.Ext(code[i].path) == ".go" && bytes.Contains(text, embeds) {
			embedding = true
			code = append(code, beside...)
		}
	}
	return hex.EncodeToString(sum.Sum(nil)), at, nil
}

// file is a file that a build may read. Its name does not depend on the project's location.
type file struct{ name, path string }

// files lists the module's directory and those of the replace directives in go.mod. It skips inaccessible directories,
// which a build cannot read either.
func (m Module) files() (code, beside []file, err error) {
	roots := []string{m.dir()}
	if text, err := os.ReadFile(filepath.Join(m.dir(), "go.mod")); err == nil {
		for _, found := range replaced.FindAllSubmatch(text, -1) {
			roots = append(roots, filepath.Join(m.dir(), string(found[1])))
		}
	}
	for i, root := range roots {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			switch {
			case path != root && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)):
				return nil
			case err != nil:
				return err
			case d.IsDir() && path != root && (Ignored(path) || slices.Contains(roots, path)): // another root is walked separately
				return fs.SkipDir
			case d.IsDir() || Ignored(path) || filepath.Ext(path) == ".wasm":
				return nil
			}
			if info, err := d.Info(); err == nil && IsOwnOutput(info) {
				return nil
			}
			name, err := filepath.Rel(root, path)
			if err != nil {
				return err
			}
			f := file{fmt.Sprintf("%d %s", i, filepath.ToSlash(name)), path}
			if besideCode(name) {
				beside = append(beside, f)
			} else {
				code = append(code, f)
			}
			return nil
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return code, beside, nil
}

// IsOwnOutput reports whether this process's output is redirected to the file, which then changes
// constantly.
func IsOwnOutput(file fs.FileInfo) bool {
	for _, stream := range []*os.File{os.Stdout, os.Stderr} {
		if info, err := stream.Stat(); err == nil && os.SameFile(info, file) {
			return true
		}
	}
	return false
}

// besideCode reports whether a file's name shows that a build reads it only by embedding it.
func besideCode(name string) bool {
	for _, folder := range []string{"testdata", "assets"} {
		if slices.Contains(strings.Split(filepath.ToSlash(filepath.Dir(name)), "/"), folder) {
			return true
		}
	}
	return strings.HasSuffix(name, "_test.go") ||
		slices.Contains([]string{".md", ".yaml", ".yml", ".sql", ".json", ".jsonl", ".csv", ".tsv", ".gz", ".txt", ".log", ".out", ".err"}, filepath.Ext(name))
}

func contents(path string) (text []byte, written time.Time, err error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return nil, written, nil // a dangling link, or a file that a build cannot read either
	case err != nil:
		return nil, written, err
	case !info.Mode().IsRegular():
		return nil, written, nil
	case info.Size() > largeBytes:
		return fmt.Appendf(nil, "%d %d", info.Size(), info.ModTime().UnixNano()), info.ModTime(), nil
	}
	if text, err = os.ReadFile(path); errors.Is(err, fs.ErrPermission) {
		err = nil
	}
	return text, info.ModTime(), err
}
