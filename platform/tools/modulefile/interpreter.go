package modulefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/tools/runtimes"
)

// ErrNoInterpreter is returned if the runtime of a script's language is not installed.
var ErrNoInterpreter = errors.New("the runtime is not installed")

// language describes the runtime of a scripting language, and which files are uploaded for a script.
type language struct {
	main      string // the asset that names the script
	file      string // of the interpreter
	variable  string // the environment variable that overrides the interpreter's path
	runtime   runtimes.Runtime
	sources   func(script string) ([]frame.Asset, error)
	installed func(script string) string // the interpreter's directory in the SDK package; "" if not found
	sdk       string                     // the SDK's directory in sdk.Sources
	// serve returns the command that serves a script with a copy of the SDK, without its arguments.
	serve func(script, sdk string) (*exec.Cmd, error)
}

// languages maps the file extension of a script to its language. ".ts" and ".js" both select JavaScript.
var languages = map[string]language{".py": python, ".ts": javaScript, ".js": javaScript}

// interpreter reads the runtime from the first of these locations: the environment variable, the
// executable's directory, the SDK package that the script uses, and the user's cache.
func (l language) interpreter(script string) ([]byte, error) {
	if path := os.Getenv(l.variable); path != "" {
		return os.ReadFile(path)
	}
	if program, err := os.Executable(); err == nil {
		wasm, err := os.ReadFile(filepath.Join(filepath.Dir(program), l.file))
		if !errors.Is(err, fs.ErrNotExist) {
			return wasm, err
		}
	}
	if script != "" {
		if dir := l.installed(script); dir != "" {
			return os.ReadFile(filepath.Join(dir, l.file))
		}
	}
	if path, err := l.runtime.Path(); err == nil {
		if wasm, err := os.ReadFile(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return wasm, err
		}
	}
	return nil, fmt.Errorf("%w: run weir runtime install %s, or set %s to the path of %s", ErrNoInterpreter, l.runtime.Name, l.variable, l.file)
}

// MissingRuntime reports whether path is an existing script whose runtime is not installed.
func MissingRuntime(path string) (runtimes.Runtime, bool) {
	l, script := languages[filepath.Ext(path)]
	if _, err := os.Stat(path); err != nil || !script {
		return runtimes.Runtime{}, false
	}
	_, err := l.interpreter(path)
	return l.runtime, errors.Is(err, ErrNoInterpreter)
}

// Complete returns the local runtime for a script that was pushed without one.
func Complete(wasm []byte, assets []frame.Asset) ([]byte, error) {
	if len(wasm) > 0 {
		return wasm, nil
	}
	for _, l := range languages {
		if slices.ContainsFunc(assets, func(a frame.Asset) bool { return a.Name == l.main }) {
			return l.interpreter("")
		}
	}
	return wasm, nil
}
