package sandbox

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/wasmhost/rewrite"
)

// The sizes of the sample and of the full run.
const (
	sampledFunctions = 100
	fullFunctions    = 250
	fullPrograms     = 8 // per language
)

// eachProgram writes generated programs to a file of the given name, and tests each of them in its own directory.
func eachProgram(t *testing.T, d *dialect, file string, test func(t *testing.T, dir string, program int)) {
	programs, functions := 1, sampledFunctions
	if *full {
		programs, functions = fullPrograms, fullFunctions
	}
	seed := testseed.Next(t)
	for program := range programs {
		t.Run(fmt.Sprint(program), func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(program))), dialect: d}
			definitions, names := g.functions(functions)
			source := strings.NewReplacer("// DEFINITIONS", definitions, "/* NAMES */", names).Replace(string(readFile(t, filepath.Join("testdata", d.template))))
			dir := t.ArtifactDir() // go test -artifacts keeps it
			if err := os.WriteFile(filepath.Join(dir, file), []byte(source), 0o600); err != nil {
				t.Fatal(err)
			}
			test(t, dir, program)
		})
	}
}

// checkOutput runs a module and compares its output with that of the native program.
func (e engine) checkOutput(t *testing.T, wasm []byte, native string) {
	t.Helper()
	got, want := strings.Split(e.run(t, wasm, wazero.NewModuleConfig()), "\n"), strings.Split(native, "\n")
	if len(got) != len(want) || len(want) <= sampledFunctions {
		t.Fatalf("%s: got %d lines, and the native program printed %d", e.name, len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("%s: got %q, want %q", e.name, got[i], want[i])
		}
	}
}

func TestGeneratedGoProgramsPrintTheSameAsNativeCode(t *testing.T) {
	eachProgram(t, &goDialect, "main.go", func(t *testing.T, dir string, program int) {
		flags := "-gcflags="
		if program%4 == 3 {
			flags += "-N -l" // without optimizations
		}
		command(t, dir, nil, "go", "build", flags, "-o", "native", "main.go")
		command(t, dir, wasip1, "go", "build", flags, "-o", "main.wasm", "main.go")
		native, wasm := command(t, dir, nil, "./native"), readFile(t, filepath.Join(dir, "main.wasm"))
		interpreted.checkOutput(t, wasm, native)
		rewritten.checkOutput(t, wasm, native)
	})
}

func TestGeneratedCProgramsPrintTheSameAsNativeCode(t *testing.T) {
	const clang = "clang-19"
	if _, err := exec.LookPath(clang); err != nil && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	eachProgram(t, &cDialect, "main.c", func(t *testing.T, dir string, program int) {
		level := []string{"-O2", "-O0", "-Os", "-O1"}[program%4]
		command(t, dir, nil, clang, "-w", "-fwrapv", "-o", "native", "main.c")
		command(t, dir, nil, clang, "-w", "-fwrapv", level, "-g", "--target=wasm32-wasi", "-mbulk-memory", "-Wl,--export=prepare", "-o", "main.wasm", "main.c")
		native, wasm := command(t, dir, nil, "./native"), readFile(t, filepath.Join(dir, "main.wasm"))
		interpreted.checkOutput(t, wasm, native)
		patched.checkOutput(t, wasm, native)
		rewritten.checkOutput(t, wasm, native)
		rewritten.checkOutput(t, preinitialized(t, wasm), native)
	})
}

// preinitialized returns a module that starts with the memory that its export "prepare" leaves.
func preinitialized(t *testing.T, wasm []byte) []byte {
	m := rewritten.instantiate(t, wasm, wazero.NewModuleConfig())
	if _, err := m.ExportedFunction("prepare").Call(t.Context()); err != nil {
		t.Fatal(err)
	}
	memory, _ := m.Memory().Read(0, m.Memory().Size())
	out, err := rewrite.Preset(wasm, memory, "prepare")
	if err != nil {
		t.Fatal(err)
	}
	return out
}
