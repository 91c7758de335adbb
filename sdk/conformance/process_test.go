package conformance_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/tools/local"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// TestAProcessComputesWhatTheSandboxDoes passes generated values of every type through rows and all kinds of state.
func TestAProcessComputesWhatTheSandboxDoes(t *testing.T) {
	rows := generatedTrips(rand.New(rand.NewPCG(testseed.Next(t), 0)), 3000)
	for _, c := range []struct{ runtime, variable, tool, script string }{
		{"python.wasm", modulefile.InterpreterVariable, "python3", "sdk/python/tests/projects/types/types_of_all.py"},
		{"javascript.wasm", modulefile.JavaScriptVariable, "node", "sdk/typescript/test/projects/types/types_of_all.ts"},
	} {
		t.Run(c.tool, func(t *testing.T) {
			if _, err := exec.LookPath(c.tool); err != nil {
				skip(t, c.tool+" is missing")
			}
			script(t, c.runtime, c.variable, "")
			module := inRepository(t, c.script)
			text := bytes.Replace(read(t, filepath.Join(filepath.Dir(module), "pipeline.yaml")), []byte(filepath.Base(module)), []byte(module), 1)
			results := func(text []byte) (lines []string) {
				path := filepath.Join(t.TempDir(), "pipeline.yaml")
				write(t, path, text)
				err := local.Run(t.Context(), local.Options{
					Pipeline: path, Inputs: map[string]local.Input{"": func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(rows)), nil }},
					Write: func(sink string, line []byte) error {
						var letter struct{ Reason, Value string }
						if json.Unmarshal(line, &letter) == nil && letter.Reason != "" {
							line = []byte(letter.Reason + letter.Value)
						}
						lines = append(lines, sink+" "+string(line))
						return nil
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				return slices.Sorted(slices.Values(lines))
			}
			want, got := results(text), results(withProcess("pipeline.yaml", text))
			if len(got) != len(want) || len(want) < 3000 {
				t.Fatalf("got %d lines, want %d", len(got), len(want))
			}
			for i := range want {
				if got[i] != want[i] {
					t.Fatalf("got\n%.2000s\nwant\n%.2000s", got[i], want[i])
				}
			}
		})
	}
}

func generatedTrips(r *rand.Rand, count int) (lines []byte) {
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	some := func(item func(int) string) string {
		items := make([]string, r.IntN(4))
		for i := range items {
			items[i] = item(i)
		}
		return strings.Join(items, ",")
	}
	for range count {
		stops := some(func(int) string {
			return fmt.Sprintf(`{"name":%q,"after":%s}`, pick("", "Köln 🚂", strings.Repeat("x", 130)), pick("null", "0", "-2147483648", "64"))
		})
		tags := some(func(i int) string {
			return fmt.Sprintf(`"%c":%s`, 'z'-i, pick("-9223372036854775808", "9223372036854775807", "-65"))
		})
		lines = fmt.Appendf(lines, `{"id":%d,"done":%t,"wheels":%d,"rank":%s,"share":%s,"rough":%s,"price":%s,"day":%q,"at":%q,"seal":%s,"stops":[%s],"tags":%s}`+"\n",
			r.Int64N(400)-200, r.IntN(3) == 0, r.IntN(256)-128, pick("null", "-32768", "127"), pick("0.25", "-1.5", "1024"), pick("0.1", "3e38", "-2"),
			pick("null", "-0.01", "12.5", "-999999999999999999999999.99"), pick("1600-02-29", "1969-12-31", "2026-01-05"),
			pick("1969-12-31T23:59:59.999999Z", "2026-01-05T09:00:00.00025Z", "2200-02-28T00:00:00Z"), pick("null", `""`, `"AP8="`), stops, pick("null", "{"+tags+"}"))
	}
	return lines
}

func TestScriptsBehaveTheSameInAProcess(t *testing.T) {
	for _, l := range []language{{name: "Python" + inProcess, ending: ".py", tools: []string{"python3"}}, {name: "TypeScript" + inProcess, ending: ".ts", tools: []string{"node"}}} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath(l.tools[0]); err != nil {
				skip(t, l.tools[0]+" is missing")
			}
			for _, b := range behaviours {
				if b.folder != "endless" && b.folder != "graph" { // these require the sandbox's meter, and its description of the module
					t.Run(b.folder, func(t *testing.T) {
						run(t, l, b.folder, inRepository(t, "sdk/conformance/cases/all"+l.ending), udf.ResidentAlways)
					})
				}
			}
		})
	}
}

var moduleFunction = regexp.MustCompile(`'MODULE#\w+'`)

// withProcess makes a pipeline run its module in a process.
func withProcess(file string, text []byte) []byte {
	if filepath.Ext(file) != ".sql" {
		return append(text, "\nprocess: {url: http://functions.test, token: '${secret:functions}'}\n"...)
	}
	end := moduleFunction.FindIndex(text)[1]
	end += bytes.IndexByte(text[end:], ';')
	return bytes.Join([][]byte{text[:end], text[end:]}, []byte(" WITH ('process.url' = 'http://functions.test', 'process.token' = '${secret:functions}')"))
}
