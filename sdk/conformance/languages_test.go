package conformance_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli/scaffold"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// language is a language for functions. All of its functions are in one module.
type language struct {
	name, ending string
	tools        []string // the required programs
	// build builds the module in a directory and returns its path.
	build func(t *testing.T, dir string) string
}

// inProcess is the suffix of the name of a language whose script runs outside the sandbox.
const inProcess = " in a process"

var languages = []language{
	{"Go", ".go", []string{"go"}, func(t *testing.T, dir string) string {
		out := filepath.Join(dir, "all.wasm")
		cmd := exec.Command("go", "build", "-buildmode=c-shared", "-trimpath", "-ldflags=-s -w", "-o", out, ".")
		cmd.Dir, cmd.Env = "cases", append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
		do(t, cmd)
		return out
	}},
	{"C", ".c", []string{"clang-19", "wasm-ld-19"}, func(t *testing.T, dir string) string {
		out := filepath.Join(dir, "all.wasm")
		do(t, exec.Command("sh", "../c/build.sh", "cases/all.c", out))
		return out
	}},
	{"Rust", ".rs", []string{"cargo"}, func(t *testing.T, dir string) string {
		const target = "wasm32-unknown-unknown"
		built := inRepository(t, "bin/rust") // shared with other crates, so that the SDK is compiled once
		cmd := exec.Command("cargo", "build", "--offline", "--quiet", "--release", "--target", target, "--manifest-path", "cases/Cargo.toml")
		cmd.Env = append(os.Environ(), "CARGO_TARGET_DIR="+built, // and quickly
			"CARGO_PROFILE_RELEASE_OPT_LEVEL=0", "CARGO_PROFILE_RELEASE_LTO=off", "CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16")
		do(t, cmd)
		out := filepath.Join(dir, "all.wasm")
		write(t, out, read(t, filepath.Join(built, target, "release", "conformance.wasm")))
		return out
	}},
	{"Python", ".py", nil, func(t *testing.T, _ string) string {
		return script(t, "python.wasm", modulefile.InterpreterVariable, "all.py")
	}},
	{"TypeScript", ".ts", nil, func(t *testing.T, _ string) string {
		if released := inRepository(t, "bin/cases/all.wasm"); exists(released) { // see .ci/released-sdks.sh
			return released
		}
		return script(t, "javascript.wasm", modulefile.JavaScriptVariable, "all.ts")
	}},
	{"Java", ".java", []string{"javac", "mvn"}, java},
}

// java creates a project like weir init, with the SDK of this repository.
func java(t *testing.T, dir string) string {
	files, err := scaffold.Files("keyed", "java", scaffold.Project{Name: "all"})
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(dir, "functions/src/main/java/cases")
	for _, f := range files {
		if !strings.HasSuffix(f.Path, ".java") {
			put(t, filepath.Join(dir, f.Path), f.Data)
		}
	}
	for _, b := range behaviours {
		name := filepath.Join(b.folder, b.folder+".java")
		if file := filepath.Join("cases", name); exists(file) {
			put(t, filepath.Join(source, name), read(t, file))
		}
	}
	sdk := filepath.Join(dir, scaffold.SDKFolder)
	put(t, filepath.Join(sdk, "pom.xml"), read(t, "../java/pom.xml"))
	if err := os.CopyFS(filepath.Join(sdk, "src/main"), os.DirFS("../java/src/main")); err != nil {
		t.Fatal(err)
	}
	do(t, exec.Command("sh", filepath.Join(dir, "build.sh")))
	return filepath.Join(dir, "all.wasm")
}

func put(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, path, text)
}

// has reports whether the language supports a case.
func (l language) has(folder string) bool {
	return exists(filepath.Join("cases", folder, folder+l.ending))
}

// module returns the language's module, which has its assets next to it.
func (l language) module(t *testing.T) string {
	t.Helper()
	for _, tool := range l.tools {
		if _, err := exec.LookPath(tool); err != nil {
			skip(t, tool+" is missing")
		}
	}
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "assets"), os.DirFS("cases/assets")); err != nil {
		t.Fatal(err)
	}
	return l.build(t, dir)
}

func skip(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(why)
	}
	t.Skip(why)
}

func do(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// inRepository resolves a path relative to the repository's root.
func inRepository(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// script is a module that runs in an interpreter, which the tasks build into bin.
func script(t *testing.T, interpreter, variable, name string) string {
	t.Helper()
	if os.Getenv(variable) == "" {
		path := inRepository(t, filepath.Join("bin", interpreter))
		if !exists(path) {
			skip(t, "there is no bin/"+interpreter+": go tool task python typescript")
		}
		t.Setenv(variable, path)
	}
	return inRepository(t, filepath.Join("sdk/conformance/cases", name))
}
