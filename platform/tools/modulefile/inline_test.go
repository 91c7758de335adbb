package modulefile

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestAScriptWithoutAFileCannotBundleFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "javascript.wasm", "private.txt")
	t.Setenv(JavaScriptVariable, filepath.Join(dir, "javascript.wasm"))
	t.Chdir(dir)
	for _, source := range []string{
		`import text from "./private.txt"; text`,
		fmt.Sprintf("require(%q)", filepath.Join(dir, "private.txt")),
		"export const f = (x) => require(`./${x}.txt`)",
		"export const f = (x, require) => import(`./${x}.txt`)",
		"export const f = (x) => module.require(`./${x}.txt`)",
	} {
		if _, assets, _ := FromSource("f.js", source); strings.Contains(fmt.Sprintf("%s", assets), "text of private") {
			t.Errorf("%s bundles the file", source)
		}
	}
	if _, _, err := FromSource("f.js", "export const f = (x) => import(`./${x}.none`)"); !strings.Contains(fmt.Sprint(err), "cannot import") {
		t.Errorf("a pattern without matches: %v", err)
	}
	if _, _, err := FromSource("f.js", `export const f = (x) => new URL(x).host + "import(x), require(x)"`); err != nil {
		t.Error(err)
	}
}
