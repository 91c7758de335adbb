package conformance_test

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/local"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/wasmhost/profile"
)

// checkProfile expects the infinite loop as the hottest line of a run.
func checkProfile(t *testing.T, l language, module string) {
	c := &testCase{language: l, folder: filepath.Join("cases", "endless")}
	var lines []profile.Line
	runLocally(t, c.pipeline(t, module), read(t, filepath.Join(c.folder, "input.jsonl")), func(p *profile.Profile) { lines = p.Lines() })
	if len(lines) == 0 || !c.isHere(t, lines[0].String()) {
		t.Errorf("got the lines %v", lines)
	}
}

// Samples interrupt an interpreter at arbitrary instructions, such as those of its allocator.
func TestProfilingAScriptDoesNotChangeItsResults(t *testing.T) {
	var input []byte
	for i := range 10_000 {
		input = fmt.Appendf(input, "{\"text\":\"order %d\"}\n", i)
	}
	for _, l := range languages {
		if l.tools != nil {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			l.build(t, "") // selects the runtime
			script, err := filepath.Abs(filepath.Join("testdata", "hot"+l.ending))
			if err != nil {
				t.Fatal(err)
			}
			pipeline := filepath.Join(t.TempDir(), "hot.yaml")
			write(t, pipeline, fmt.Appendf(nil, `{pipeline: hot, module: %q, sources: {rows: {topic: rows, format: json, columns: "text:utf8"}},
  operators: {hot: {function: hot, input: rows}}, sinks: {out: {topic: out, input: hot, format: json}}}`, script))
			var sampled *profile.Profile
			got, want := runLocally(t, pipeline, input, func(p *profile.Profile) { sampled = p }), runLocally(t, pipeline, input, nil)
			if !bytes.Equal(got, want) || bytes.Count(got, []byte("order")) != 100_000 {
				t.Errorf("got %d bytes with the profiler, and %d without", len(got), len(want))
			}
			before, _, _ := strings.Cut(string(read(t, script)), " here\n")
			here := profile.Frame{Function: "größe", File: "hot" + l.ending, Line: 1 + strings.Count(before, "\n")}
			if lines := sampled.Lines(); len(lines) == 0 || lines[0].Line != here.Line || !slices.Contains(sampled.Frames, here) {
				t.Errorf("got the lines %v, want %v first", lines, here)
			}
		})
	}
}

func TestAPythonFunctionThatReleasesTheInterpreterLockCountsAsItsCaller(t *testing.T) {
	script(t, "python.wasm", modulefile.InterpreterVariable, "")
	dir := t.TempDir()
	write(t, filepath.Join(dir, "digest.py"), []byte(`import hashlib, weir
@weir.scalar
def digest(n: int) -> str:
    data = bytes(n)
    return hashlib.sha256(data).hexdigest()
`))
	write(t, filepath.Join(dir, "digest.sql"), []byte(`CREATE TABLE t (n BIGINT) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');
CREATE FUNCTION digest AS 'digest.py#digest'; SELECT digest(n) FROM t;`))
	var lines []profile.Line
	runLocally(t, filepath.Join(dir, "digest.sql"), bytes.Repeat([]byte("{\"n\":500000}\n"), 30), func(p *profile.Profile) { lines = p.Lines() })
	if len(lines) == 0 || lines[0].Line != 5 {
		t.Errorf("got the lines %v", lines)
	}
}

func runLocally(t *testing.T, pipeline string, input []byte, sampled func(*profile.Profile)) (output []byte) {
	t.Helper()
	err := local.Run(t.Context(), local.Options{
		Pipeline: pipeline, Inputs: map[string]local.Input{"": func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(input)), nil }},
		Write: func(_ string, line []byte) error { output = append(output, line...); return nil }, Profile: sampled,
	})
	if err != nil {
		t.Fatal(err)
	}
	return output
}
