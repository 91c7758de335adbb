package modulefile

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Transitive imports are included. Packages that are not installed, compiled code and tests are not.
func TestInstalledPackagesAreUploadedWithAScript(t *testing.T) {
	if out, err := exec.Command("python3", "-P", "-c", "").CombinedOutput(); err != nil {
		t.Skipf("python3: %v %s", err, out)
	}
	dir := t.TempDir()
	write(t, dir, "python.wasm")
	for name, text := range map[string]string{
		"p/clicks.py":                     "import json, rules\nfrom names.of import people\ndef f():\n    import one as two, absent\n",
		"p/report.py":                     "import never\n",
		"site/names/list.txt":             "ann",
		"site/deep/large.bin":             strings.Repeat("x", maxPackageDataBytes+1),
		"site/names-1.dist-info/RECORD":   "names/of.py,,\n",
		"site/names-1.dist-info/METADATA": "Requires-Dist: Lazy>=1\nRequires-Dist: never; extra",
		"site/names/use.py":               "def f():\n  import lazy\n",
		"site/lazy.py":                    "",
		"p/rules.py":                      "rules = 1\n",
		"site/names/__init__.py":          "from . import of\nimport deep.down\n\nif False:\n    import never\n",
		"site/names/of.py":                "people = 3\n",
		"site/names/fast.so":              "code",
		"site/names/tests/__init__.py":    "",
		"site/deep/down/x.py":             "",
		"site/one.py":                     "def f():\n  import_module('by_name.x')\n",
		"site/by_name.py":                 "",
		"site/never.py":                   "",
		"site/rules.py":                   "not this one",
		"site/json.py":                    "nor this",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(InterpreterVariable, filepath.Join(dir, "python.wasm"))
	t.Setenv("PYTHONPATH", filepath.Join(dir, "site"))
	_, assets, err := Read(filepath.Join(dir, "p", "clicks.py"))
	if err != nil {
		t.Fatal(err)
	}
	var packed, data string
	for _, a := range assets {
		if a.Name == packagesAsset {
			packed = string(a.Data)
		}
		if a.Name == dataAsset {
			data = string(a.Data)
		}
	}
	if want := "deep/large.bin -\nnames-1.dist-info/METADATA 50\nnames/fast.so -\nnames/list.txt 3\n\nRequires-Dist: Lazy>=1\nRequires-Dist: never; extraann"; data != want {
		t.Errorf("the data files are %.200q, want %q", data, want)
	}
	index, texts, _ := strings.Cut(packed, "\n\n")
	if index != "by_name.py 0\ndeep/down/x.py 0\nlazy.py 0\nnames/__init__.py 62\nnames/of.py 11\nnames/use.py 23\none.py 38" || !strings.Contains(texts, "import never\npeople = 3\ndef f()") {
		t.Errorf("%s\n\n%s", index, texts)
	}
}

func TestImportsAreFoundInEverySpelling(t *testing.T) {
	for text, want := range map[string]string{
		"\uFEFFimport a.b as c, d  # e, f\r\n":            "a.b d",
		"import a, \\\n  b; import c":                     "a b c",
		"try: import a\nexcept ImportError: pass":         "a",
		"from a import (b as c,  # d\n  e,\n)":            "a.b a.e a",
		"from . import x\nfrom ..y.z import *":            "p.q.x p.q p.y.z.* p.y.z",
		"def f():\n\timportlib.import_module('a.b')":      "a.b",
		"import_module('a.' + b)  # weir: include a.x, c": "a.x c",
	} {
		if got := strings.Join(importsOf("p/q/m.py", []byte(text), true), " "); got != want {
			t.Errorf("%q imports %s, want %s", text, got, want)
		}
	}
}

func FuzzImports(f *testing.F) {
	f.Add("from ... import (a,\nb)\nimport c.d as e")
	f.Fuzz(func(t *testing.T, text string) {
		p := project{available: []string{"a.py"}}
		for _, name := range importsOf("m.py", []byte(text), true) {
			if files := p.resolve(name); slices.ContainsFunc(files, func(file string) bool { return file != "a.py" }) {
				t.Errorf("%q resolves to %q", name, files)
			}
		}
	})
}
