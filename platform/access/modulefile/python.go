package modulefile

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/access/runtimes"
	"github.com/weirstream/weir/platform/store/modules/bundle"
)

// Assets of the interpreter, as sdk/python/src/weir/_sandbox.py reads them: the
// script with the modules below its folder, and which of them is the script.
const (
	sourcesFolder = "python/"
	mainAsset     = sourcesFolder + "main"
)

const (
	// InterpreterVariable names the interpreter for Python.
	InterpreterVariable = "WEIR_PYTHON"
	// lookTime is how long Python may take to say where its package is.
	lookTime = 20 * time.Second
)

var python = language{
	main: mainAsset, file: "python.wasm", variable: InterpreterVariable,
	runtime: runtimes.Python,
	sources: pythonSources, installed: sitePackages,
}

// notSources are folders in which no module of a project lies.
var notSources = []string{"__pycache__", "node_modules", "testdata", "tests", "weir-sdk", bundle.FolderName}

// pythonSources are the script and all modules below its folder, without tests and
// virtual environments.
func pythonSources(script string) ([]frame.Asset, error) {
	if _, err := os.Stat(script); err != nil {
		return nil, err
	}
	dir := filepath.Dir(script)
	assets := []frame.Asset{{Name: mainAsset, Data: []byte(filepath.Base(script))}}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			_, noEnvironment := os.Stat(filepath.Join(path, "pyvenv.cfg"))
			if path != dir && (strings.HasPrefix(name, ".") || slices.Contains(notSources, name) || noEnvironment == nil) {
				return fs.SkipDir
			}
			return nil
		}
		if filepath.Ext(name) != ".py" || strings.HasPrefix(name, "test_") || strings.HasSuffix(name, "_test.py") || name == "conftest.py" {
			return nil
		}
		relative, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		assets = append(assets, frame.Asset{Name: sourcesFolder + filepath.ToSlash(relative), Data: data})
		return err
	})
	if err == nil && len(assets) > bundle.MaxAssets {
		err = fmt.Errorf("found %d Python files under %s, but a module can include at most %d; move the script to its own directory", len(assets)-1, dir, bundle.MaxAssets-1)
	}
	if err != nil {
		return nil, err
	}
	packages, err := installedPackages(script, assets)
	return append(assets, packages...), err
}

// sitePackages looks into the package of the Python that the project uses.
func sitePackages(script string) string {
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	for _, name := range pythons(script) {
		// -P: what is called weir in the present folder is not the package.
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
