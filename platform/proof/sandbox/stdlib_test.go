package sandbox

import (
	"maps"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
)

// standardPackages need neither a network nor other processes. The sample is the first package. interpret is false if
// the tests take too long for the interpreter.
var standardPackages = []struct {
	path      string
	interpret bool
}{
	{"unicode/utf16", true},
	{"bufio", false},
	{"bytes", false},
	{"cmp", true},
	{"compress/bzip2", false},
	{"compress/lzw", false},
	{"container/heap", true},
	{"container/list", true},
	{"container/ring", true},
	{"encoding/ascii85", true},
	{"encoding/base32", true},
	{"encoding/base64", true},
	{"encoding/binary", true},
	{"encoding/csv", true},
	{"encoding/hex", true},
	{"encoding/json", false},
	{"fmt", false},
	{"hash/adler32", false},
	{"hash/crc32", false},
	{"hash/crc64", true},
	{"hash/fnv", true},
	{"html", true},
	{"math", true},
	{"math/big", false},
	{"math/bits", false},
	{"math/cmplx", true},
	{"path", true},
	{"regexp/syntax", false},
	{"slices", false},
	{"sort", false},
	{"strconv", false},
	{"strings", false},
	{"text/tabwriter", true},
	{"unicode/utf8", false},
}

var verdictLine = regexp.MustCompile(`(?m)^--- (\w+): (\S+)`)

// verdicts returns PASS, FAIL or SKIP for each test in the output of a test binary.
func verdicts(output string) map[string]string {
	found := map[string]string{}
	for _, m := range verdictLine.FindAllStringSubmatch(output, -1) {
		found[m[2]] = m[1]
	}
	return found
}

func TestTheStandardLibraryPassesItsTests(t *testing.T) {
	packages := standardPackages[:1]
	if *full {
		packages = standardPackages
	}
	root := strings.TrimSpace(command(t, "", nil, "go", "env", "GOROOT"))
	for _, p := range packages {
		t.Run(p.path, func(t *testing.T) {
			temp, dir := t.TempDir(), filepath.Join(root, "src", p.path)
			program, file := filepath.Join(temp, "native"), filepath.Join(temp, "test.wasm")
			command(t, temp, nil, "go", "test", "-c", "-vet=off", "-o", program, p.path)
			command(t, temp, wasip1, "go", "test", "-c", "-vet=off", "-o", file, p.path)
			config := wazero.NewModuleConfig().WithArgs("test", "-test.short", "-test.v").WithEnv("PWD", dir).
				WithFSConfig(wazero.NewFSConfig().WithReadOnlyDirMount(root, root).WithDirMount(temp, "/tmp"))
			wasm := readFile(t, file)
			got, native := verdicts(rewritten.run(t, wasm, config)), verdicts(command(t, dir, nil, program, "-test.short", "-test.v"))

			// All runs have succeeded. A few tests skip WebAssembly or are specific to an architecture.
			same := 0
			for name, verdict := range native {
				if got[name] == verdict {
					same++
				}
			}
			if t.Logf("%d of %d tests have the same verdict", same, len(native)); same == 0 || same < len(native)*3/4 {
				t.Errorf("got %v, want about %v", got, native)
			}
			if p.interpret {
				if want := verdicts(interpreted.run(t, wasm, config)); !maps.Equal(got, want) {
					t.Errorf("got %v, but the interpreter reports %v", got, want)
				}
			}
		})
	}
}
