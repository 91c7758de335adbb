package modulefile

import (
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
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/store/modules/bundle"
	"github.com/weirstream/weir/platform/tools/runtimes"
)

// The names of the assets that sdk/python/src/weir/_importer.py reads: the prefix for the script and the modules under
// its directory, and the asset that names the main script.
const (
	sourcesFolder = "python/"
	mainAsset     = sourcesFolder + "main"
)

const (
	// InterpreterVariable is the environment variable with the path of the Python runtime.
	InterpreterVariable = "WEIR_PYTHON"
	// lookTime is the timeout for asking Python for the location of its packages.
	lookTime = 20 * time.Second
)

var python = language{
	main: mainAsset, file: "python.wasm", variable: InterpreterVariable,
	runtime: runtimes.Python,
	sources: pythonSources, installed: sitePackages,
	sdk: "python/src", serve: servePython,
}

// notSources lists directories that never contain a project's modules.
var notSources = []string{"__pycache__", "node_modules", "testdata", "tests", "weir-sdk", bundle.FolderName}

// pythonSources returns the script, the modules below its directory that it imports, and the packages that these import.
func pythonSources(script string) ([]frame.Asset, error) {
	if _, err := os.Stat(script); err != nil {
		return nil, err
	}
	dir, main := filepath.Dir(script), filepath.Base(script)
	available, err := projectFiles(dir)
	if err != nil {
		return nil, err
	}
	p := project{dir: dir, available: available, texts: map[string][]byte{}}
	if err := p.add(main); err != nil {
		return nil, err
	}
	if len(p.texts) >= bundle.MaxAssets {
		return nil, fmt.Errorf("%s imports %d Python files, but a module can include at most %d; install some of them as a package", script, len(p.texts), bundle.MaxAssets-1)
	}
	assets := []frame.Asset{{Name: mainAsset, Data: []byte(main)}}
	for _, file := range slices.Sorted(maps.Keys(p.texts)) {
		assets = append(assets, frame.Asset{Name: sourcesFolder + file, Data: p.texts[file]})
	}
	packages, err := installedPackages(script, p.external)
	assets = append(assets, packages...)
	if omitted := p.omitted(); len(omitted) > 0 && len(assets) < bundle.MaxAssets {
		assets = append(assets, frame.Asset{Name: omittedAsset, Data: packed(omitted)})
	}
	return assets, err
}

// project collects the files that a script imports from its directory.
type project struct {
	dir       string
	available []string          // sorted, relative to dir and with slashes
	texts     map[string][]byte // of the imported files
	external  []string          // the top-level names that are imported from elsewhere
}

func (p *project) has(file string) bool {
	_, found := slices.BinarySearch(p.available, file)
	return found
}

func (p *project) add(file string) error {
	if _, done := p.texts[file]; done {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(p.dir, file))
	if err != nil {
		return err
	}
	p.texts[file] = text
	var files []string
	for _, name := range importsOf(file, text, true) {
		files = append(files, p.resolve(name)...)
	}
	if importsUnknownModules(text) && !includeComment.Match(text) {
		files = p.available
	}
	for _, imported := range files {
		if err := p.add(imported); err != nil {
			return err
		}
	}
	return nil
}

// resolve returns the files that importing a name runs, and notes a name that is not the project's.
func (p *project) resolve(name string) (files []string) {
	parts := strings.Split(name, ".")
	for i := range parts {
		base := path.Join(parts[:i+1]...)
		if parent, all := strings.CutSuffix(base, "*"); all { // __all__ can name submodules
			files = append(files, slices.DeleteFunc(slices.Clone(p.available), func(f string) bool { return path.Dir(f)+"/" != parent })...)
		}
		files = append(files, slices.DeleteFunc([]string{base + ".py", base + "/__init__.py"}, func(f string) bool { return !p.has(f) })...)
	}
	if len(files) == 0 {
		p.external = append(p.external, parts[0])
	}
	return files
}

// hasNoSources reports whether a directory is hidden, a virtual environment or one of notSources.
func hasNoSources(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "pyvenv.cfg"))
	name := filepath.Base(dir)
	return err == nil || strings.HasPrefix(name, ".") || slices.Contains(notSources, name)
}

// projectFiles lists the Python files below a directory, without tests and virtual environments.
func projectFiles(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			if path != dir && hasNoSources(path) {
				return fs.SkipDir
			}
			return nil
		}
		if filepath.Ext(name) != ".py" || strings.HasPrefix(name, "test_") || strings.HasSuffix(name, "_test.py") || name == "conftest.py" {
			return nil
		}
		relative, err := filepath.Rel(dir, path)
		files = append(files, filepath.ToSlash(relative))
		return err
	})
	slices.Sort(files)
	return files, err
}

// sitePackages returns the directory of the weir package in the project's Python installation.
func sitePackages(script string) string {
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	for _, name := range pythons(script) {
		// -P prevents a module named weir in the current directory from shadowing the package.
		out, err := exec.CommandContext(ctx, name, "-P", "-c", "import weir; print(weir.__path__[0], end='')").Output()
		if err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(string(out), "python.wasm")); err == nil {
			return string(out)
		}
	}
	return ""
}
