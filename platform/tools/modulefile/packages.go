package modulefile

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// The assets that archive the files of installed packages, because there are more files than a module can have assets.
// Each archive contains a line "PATH SIZE" per file, an empty line, and the file contents. An omitted file has the size
// "-".
const (
	packagesAsset = sourcesFolder + "packages" // the modules
	dataAsset     = sourcesFolder + "data"     // the other files
)

// maxPackageDataBytes bounds the uncompressed data files of all packages, which occupy the memory of every instance. The
// data of a package that does not fit is left out, and reading it fails unless largeData adds it.
const maxPackageDataBytes = 4 << 20

var (
	// nativeExtensions are left out, but listed so that the sandbox can name them.
	nativeExtensions = []string{".so", ".pyd"}
	// buildExtensions are not needed at run time.
	buildExtensions = []string{".pyc", ".pyi", ".pyx", ".pxd", ".c", ".cpp", ".h", ".a", ".typed"}
)

// library lists the modules of Python's standard library. The sandbox itself reports those that it lacks.
var library = strings.Fields(`__future__ abc aifc antigravity argparse array ast asynchat asyncio asyncore atexit audioop
base64 bdb binascii bisect builtins bz2 cProfile calendar cgi cgitb chunk cmath cmd code codecs codeop collections colorsys
compileall concurrent configparser contextlib contextvars copy copyreg crypt csv ctypes curses dataclasses datetime dbm decimal
difflib dis distutils doctest email encodings ensurepip enum errno faulthandler fcntl filecmp fileinput fnmatch fractions ftplib
functools gc genericpath getopt getpass gettext glob graphlib grp gzip hashlib heapq hmac html http idlelib imaplib imghdr imp
importlib inspect io ipaddress itertools json keyword lib2to3 linecache locale logging lzma mailbox mailcap marshal math mimetypes
mmap modulefinder msilib msvcrt multiprocessing netrc nis nntplib nt ntpath nturl2path numbers opcode operator optparse os
ossaudiodev pathlib pdb pickle pickletools pipes pkgutil platform plistlib poplib posix posixpath pprint profile pstats pty pwd
py_compile pyclbr pydoc pydoc_data pyexpat queue quopri random re readline reprlib resource rlcompleter runpy sched secrets select
selectors shelve shlex shutil signal site smtpd smtplib sndhdr socket socketserver spwd sqlite3 sre_compile sre_constants sre_parse
ssl stat statistics string stringprep struct subprocess sunau symtable sys sysconfig syslog tabnanny tarfile telnetlib tempfile
termios textwrap this threading time timeit tkinter token tokenize tomllib trace traceback tracemalloc tty turtle turtledemo types
typing unicodedata unittest urllib uu uuid venv warnings wave weakref webbrowser winreg winsound wsgiref xdrlib xml xmlrpc zipapp
zipfile zipimport zlib zoneinfo weir`)

// collector reads the packages that a script imports from the directories of its Python.
type collector struct {
	folders   func() []string
	seen      map[string]bool  // top-level names
	sites     map[string]fs.FS // where each of them is installed
	texts     map[string][]byte
	data      map[string][]byte // nil for a file that is left out
	dataBytes int64
	optional  []string // top-level names that the packages try to import
	codeBytes int64
	codeLimit int64 // 0 while required packages are collected
}

// installedPackages returns the packages with the given top-level names, and all that they import.
func installedPackages(script string, names []string) (assets []frame.Asset, err error) {
	c := collector{folders: sync.OnceValue(func() []string { return packageFolders(script) }), seen: map[string]bool{}, texts: map[string][]byte{}, data: map[string][]byte{}}
	c.sites = map[string]fs.FS{}
	for _, name := range library {
		c.seen[name] = true
	}
	if err := c.take(names); err != nil {
		return nil, err
	}
	c.takeOptional()
	if len(c.texts) > 0 {
		assets = append(assets, frame.Asset{Name: packagesAsset, Data: packed(c.texts)})
	}
	if len(c.data) > 0 {
		assets = append(assets, frame.Asset{Name: dataAsset, Data: packed(c.data)})
	}
	large, err := c.largeData(script, names)
	if len(large) > 0 {
		assets = append(assets, frame.Asset{Name: largeDataAsset, Data: packed(large)})
	}
	return assets, err
}

func packed(files map[string][]byte) []byte {
	var index, all bytes.Buffer
	for _, path := range slices.Sorted(maps.Keys(files)) { // equal packages must give the same module version
		if files[path] == nil {
			fmt.Fprintf(&index, "%s -\n", path)
			continue
		}
		fmt.Fprintf(&index, "%s %d\n", path, len(files[path]))
		all.Write(files[path])
	}
	index.WriteByte('\n')
	return append(index.Bytes(), all.Bytes()...)
}

var identifier = lazyregexp.New(`^[\pL_][\pL\pN_]*$`)

// take adds the packages of some modules. One that is not installed is left to the sandbox, which reports the importing line.
func (c *collector) take(modules []string) error {
	for _, module := range modules {
		name, _, _ := strings.Cut(module, ".")
		if c.seen[name] || !identifier.MatchString(name) {
			continue
		}
		c.seen[name] = true
		for _, folder := range c.folders() {
			files, err := filesOf(os.DirFS(folder), name)
			if err == nil {
				err = c.add(os.DirFS(folder), files)
			}
			if err != nil {
				return fmt.Errorf("cannot read package %s in %s: %w", name, folder, err)
			}
			if len(files) > 0 {
				c.sites[name] = os.DirFS(folder)
				break
			}
		}
	}
	return nil
}

// filesOf lists the files of a top-level module or package with its metadata. It returns none unless some are code.
func filesOf(site fs.FS, name string) (files []string, err error) {
	entries, err := fs.ReadDir(site, ".")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		switch file := e.Name(); {
		case file == name:
			err = fs.WalkDir(site, name, func(file string, d fs.DirEntry, err error) error {
				if err == nil && d.IsDir() && (d.Name() == "tests" || d.Name() == "__pycache__") {
					return fs.SkipDir
				}
				if err == nil && !d.IsDir() && !slices.Contains(buildExtensions, path.Ext(file)) {
					files = append(files, file)
				}
				return err
			})
		case strings.HasPrefix(file, name+".") && isCode(file):
			files = append(files, file)
		case strings.HasSuffix(file, ".dist-info"):
			// importlib.metadata.version reads it. RECORD lists the files of the distribution.
			if record, _ := fs.ReadFile(site, file+"/RECORD"); bytes.Contains(append([]byte("\n"), record...), []byte("\n"+name+"/")) || bytes.Contains(record, []byte("\n"+name+".py,")) {
				files = append(files, file+"/METADATA")
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(files, isCode) {
		return nil, nil
	}
	return files, nil
}

func isNative(file string) bool { return slices.Contains(nativeExtensions, path.Ext(file)) }
func isCode(file string) bool   { return path.Ext(file) == ".py" || isNative(file) }

// requirement matches a dependency in a distribution's METADATA, and the rest of its line.
var requirement = lazyregexp.New(`(?m)^Requires-Dist: *([\w-]+)(.*)`)

// requiredBy returns the probable top-level names of the dependencies that a package always has.
func requiredBy(site fs.FS, files []string) (names []string) {
	for _, file := range files {
		if !strings.HasSuffix(file, ".dist-info/METADATA") {
			continue
		}
		metadata, _ := fs.ReadFile(site, file) // add reports the error
		for _, m := range requirement.FindAllStringSubmatch(string(metadata), -1) {
			if !strings.Contains(m[2], "extra") {
				names = append(names, strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(m[1]), "python-"), "-", "_"))
			}
		}
	}
	return names
}

// add reads the files of one package, and then the packages that it imports. A conditional import counts only if it names a
// declared dependency. Imports with a fallback are left to takeOptional.
func (c *collector) add(site fs.FS, files []string) error {
	var dataBytes int64
	for _, file := range files {
		if info, err := fs.Stat(site, file); err == nil && !isCode(file) {
			dataBytes += info.Size()
		} else if err == nil && !isNative(file) {
			c.codeBytes += info.Size()
		}
	}
	if c.codeLimit > 0 && c.codeBytes > c.codeLimit {
		return errOptionalLimit
	}
	fits := c.dataBytes+dataBytes <= maxPackageDataBytes
	if fits {
		c.dataBytes += dataBytes
	}
	var imports []string
	required := requiredBy(site, files)
	for _, file := range files {
		if isNative(file) || !isCode(file) && !fits {
			c.data[file] = nil
			continue
		}
		content, err := fs.ReadFile(site, file)
		if err != nil {
			return err
		}
		if !isCode(file) {
			c.data[file] = content
			continue
		}
		c.texts[file], imports = content, append(imports, importsOf(file, content, false)...)
		c.optional = append(c.optional, optionalImports(file, content)...)
		for _, name := range importsOf(file, content, true) {
			if top, _, _ := strings.Cut(name, "."); slices.Contains(required, top) {
				imports = append(imports, top)
			}
		}
	}
	return c.take(imports)
}

// packageFolders returns the directories in which the project's Python finds installed packages.
func packageFolders(script string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	for _, name := range pythons(script) {
		// -P keeps the current directory out of sys.path.
		out, err := exec.CommandContext(ctx, name, "-P", "-c", `import os, sys
own = os.path.dirname(os.__file__)
print(*(p for p in sys.path if os.path.isdir(p) and p not in (own, own + "/lib-dynload")), sep="\n", end="")`).Output()
		if err == nil {
			return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' || r == '\r' })
		}
	}
	return nil
}

// pythons returns the Python executables to try, starting with the project's own.
func pythons(script string) []string {
	names := []string{"python3", "python"}
	if own, err := filepath.Abs(filepath.Join(filepath.Dir(script), ".venv", "bin", "python")); err == nil {
		names = slices.Insert(names, 0, own)
	}
	return names
}
