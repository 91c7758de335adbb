package modulefile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/modules/bundle"
)

func write(t *testing.T, dir string, files ...string) {
	t.Helper()
	for _, name := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("text of "+name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAScriptIsUploadedWithItsModulesAndInterpreter(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "python.wasm", "p/clicks.py", "p/rules.py", "p/lib/deep/x.py", "p/assets/model.bin", "p/pipeline.yaml",
		"p/test_clicks.py", "p/clicks_test.py", "p/conftest.py", "p/tests/y.py", "p/weir-sdk/weir/z.py", "p/__pycache__/clicks.py",
		"p/.git/hook.py", "p/env/pyvenv.cfg", "p/env/lib/site.py", "p/report.py", "p/lib/unused.py")
	const script = "import rules, conftest\nfrom lib.deep import x"
	if err := os.WriteFile(filepath.Join(dir, "p", "clicks.py"), []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv(InterpreterVariable, filepath.Join(dir, "python.wasm"))
	wasm, assets, err := Read(filepath.Join(dir, "p", "clicks.py"))
	if err != nil || string(wasm) != "text of python.wasm" {
		t.Fatalf("%q, %v", wasm, err)
	}
	var got []string
	for _, a := range assets {
		got = append(got, a.Name+": "+string(a.Data))
	}
	slices.Sort(got)
	want := []string{"model.bin: text of p/assets/model.bin", "python/clicks.py: " + script, "python/lib/deep/x.py: text of p/lib/deep/x.py",
		"python/main: clicks.py", "python/rules.py: text of p/rules.py"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	if again, err := Complete(nil, assets); err != nil || string(again) != string(wasm) {
		t.Errorf("a script that came alone: %q, %v", again, err)
	}
	if none, err := Complete(nil, nil); err != nil || none != nil {
		t.Errorf("no script: %q, %v", none, err)
	}
}

func TestAScriptThatCanImportTooManyFilesIsRejected(t *testing.T) {
	dir := t.TempDir()
	for i := range bundle.MaxAssets {
		write(t, dir, fmt.Sprintf("m%d.py", i))
	}
	if err := os.WriteFile(filepath.Join(dir, "m1.py"), []byte("importlib.import_module(name)"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(filepath.Join(dir, "m1.py")); err == nil || !strings.Contains(err.Error(), "64 Python files") || !strings.Contains(err.Error(), "as a package") {
		t.Error(err)
	}
	if _, _, err := Read(filepath.Join(dir, "none.py")); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestTypeScriptIsBundledWithItsLineTable(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"javascript.wasm":                   "engine",
		"p/clicks.ts":                       "import { keyed } from \"weir\"\nimport { twice } from \"./lib/twice.ts\"\nimport three from \"three\"\nexport const a: number = twice(three)\nkeyed\n",
		"p/lib/twice.ts":                    "export const twice = (n: number) => 2 * n\n",
		"p/node_modules/three/package.json": `{"name":"three","main":"main.js"}`,
		"p/node_modules/three/main.js":      "module.exports = 33333\n",
		"p/assets/model.bin":                "model",
		"p/clicks.test.ts":                  "import \"node:test\"\n",
		"p/wrong.ts":                        "\n\nconst = 3\n",
		"p/files.ts":                        "import { readFileSync } from \"node:fs\"\nreadFileSync\n",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(JavaScriptVariable, filepath.Join(dir, "javascript.wasm"))
	wasm, assets, err := Read(filepath.Join(dir, "p", "clicks.ts"))
	if err != nil || string(wasm) != "engine" {
		t.Fatalf("%q, %v", wasm, err)
	}
	got := map[string]string{}
	for _, a := range assets {
		got[a.Name] = string(a.Data)
	}
	if len(got) != 5 || got["javascript/main"] != "clicks.ts" || got["model.bin"] != "model" {
		t.Errorf("%q", got)
	}
	code, sources := got["javascript/code.js"], got["javascript/sources"]
	if !strings.Contains(code, `from "weir"`) || !strings.Contains(code, "33333") || strings.Contains(code, ": number") {
		t.Errorf("not one file of JavaScript:\n%s", code)
	}
	if !strings.Contains(sources, `"lib/twice.ts"`) || strings.Contains(sources, dir) {
		t.Errorf("sources are not named from the script's folder: %s", sources)
	}
	if again, err := Complete(nil, assets); err != nil || string(again) != "engine" {
		t.Errorf("a script that came alone: %q, %v", again, err)
	}
	test, err := Code(filepath.Join(dir, "p", "clicks.test.ts"))
	if err != nil || !strings.Contains(string(test), `import "node:test"`) || !strings.Contains(string(test), "sourceMappingURL=data:") {
		t.Errorf("what Node.js runs: %v\n%s", err, test)
	}
	if _, _, err := Read(filepath.Join(dir, "p", "wrong.ts")); err == nil || !strings.Contains(err.Error(), "wrong.ts:3:7: ") {
		t.Errorf("a mistake is told with its place: %v", err)
	}
	if _, _, err := Read(filepath.Join(dir, "p", "files.ts")); err == nil || !strings.HasPrefix(err.Error(), "files.ts:1:") || !strings.Contains(err.Error(), "not available to functions") {
		t.Errorf("there are no files in the sandbox: %v", err)
	}
}

func TestGeneratedLinesMapToSourceLines(t *testing.T) {
	// Two lines of code: the first from lines 3 and 4 of a.ts, the second from line 1 of b.ts plus unmapped code that a tool added.
	sources, lines, err := linesOf([]byte(`{"version":3,"sources":["a.ts","b.ts"],"names":[],"mappings":"AAEA,IAAI,KACJ;CCHE,A"}`))
	if err != nil || string(sources) != `["a.ts","b.ts"]` {
		t.Fatalf("%s %v", sources, err)
	}
	var got []int32
	for ; len(lines) > 0; lines = lines[4:] {
		got = append(got, int32(binary.LittleEndian.Uint32(lines)))
	}
	if want := []int32{0, 0, 0, 3, 0, 9, 0, 4, 1, 1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
