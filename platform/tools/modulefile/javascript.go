package modulefile

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/tools/runtimes"
)

// JavaScriptVariable is the environment variable with the path of the JavaScript runtime.
const JavaScriptVariable = "WEIR_JAVASCRIPT"

// The names of the assets that sdk/typescript/src/sandbox.js reads: the script's name, the script bundled with its
// imports, and the source files and lines from which the bundle was built.
const (
	javaScriptMain = "javascript/main"
	javaScriptCode = "javascript/code.js"

	javaScriptSources = "javascript/sources"
	javaScriptLines   = "javascript/lines"
)

// javaScriptFile is what sdk/typescript builds.
const javaScriptFile = "javascript.wasm"

var javaScript = language{
	main: javaScriptMain, file: javaScriptFile, variable: JavaScriptVariable,
	runtime: runtimes.JavaScript,
	sources: bundled, installed: nodeModules,
	sdk: "typescript", serve: serveJavaScript,
}

// nodeModules returns the directory of the project's weir package, or else that of the globally installed one.
func nodeModules(script string) string {
	dir, err := filepath.Abs(filepath.Dir(script))
	for err == nil {
		if own := filepath.Join(dir, "node_modules", "weir"); hasJavaScript(own) {
			return own
		}
		if dir == filepath.Dir(dir) {
			break
		}
		dir = filepath.Dir(dir)
	}
	return global()
}

func hasJavaScript(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, javaScriptFile))
	return err == nil
}

// global caches the result of npm, which takes half a second to run.
var global = sync.OnceValue(func() string {
	out, err := exec.Command("npm", "root", "--global").Output()
	if dir := filepath.Join(strings.TrimSpace(string(out)), "weir"); err == nil && hasJavaScript(dir) {
		return dir
	}
	return ""
})
