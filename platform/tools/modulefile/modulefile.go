// Package modulefile reads a module from disk: a WebAssembly file with its assets, or a script. A
// script is uploaded as an asset of its runtime, so all scripts share one compiled module and a new
// version requires no compilation.
package modulefile

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/store/modules/bundle"
)

// Is reports whether a file name denotes a module rather than a pipeline file.
func Is(path string) bool {
	_, script := languages[filepath.Ext(path)]
	return script || filepath.Ext(path) == ".wasm"
}

// Read returns a module and its assets. If a script's runtime is not installed, it returns the
// assets with ErrNoInterpreter, because a server may have the runtime.
func Read(path string) (wasm []byte, assets []frame.Asset, err error) {
	if pipelinespec.IsModel(path) {
		wasm, err = os.ReadFile(path)
		return wasm, nil, err
	}
	if assets, err = bundle.Beside(path); err != nil {
		return nil, nil, fmt.Errorf("module %s: %w", path, err)
	}
	l, script := languages[filepath.Ext(path)]
	if !script {
		wasm, err = os.ReadFile(path)
		return wasm, assets, err
	}
	sources, err := l.sources(path)
	if err != nil {
		return nil, nil, err // the error already names a position or a directory
	}
	wasm, err = l.interpreter(path)
	return wasm, append(assets, sources...), err
}
