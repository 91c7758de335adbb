// Package conformance_test checks that all SDKs behave the same. Each behavior has a directory in cases, with input,
// expected output, and a small function in every language that supports it.
package conformance_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/tools/local"
)

// behaviours are the directories of cases, as docs/functions/language-support.md lists them.
var behaviours = []struct{ folder, title string }{
	{"rows", "All column types"},
	{"nested", "Lists, structs and maps"},
	{"columns", "Vectorized handlers"},
	{"fee", "Scalar functions"},
	{"span", "Aggregate functions over arrays"},
	{"mean", "Aggregate functions with an accumulator"},
	{"value", "Value state with a TTL"},
	{"items", "List state"},
	{"entries", "Map state"},
	{"keys", "Composite keys"},
	{"event_timer", "Event-time timers"},
	{"processing_timer", "Processing-time timers"},
	{"windows", "Window functions, triggers and count windows"},
	{"side", "Side outputs"},
	{"inputs", "Multiple inputs"},
	{"broadcast", "Broadcast inputs"},
	{"changelog", "Changelogs"},
	{"messages", "Stateful functions"},
	{"endpoints", "Awaiting endpoints"},
	{"enrich", "Awaiting without a key, with a broadcast input"},
	{"workflows", "Workflows"},
	{"races", "Races, progress and continue-as-new"},
	{"settings", "Configuration"},
	{"files", "Assets"},
	{"predict", "Local models"},
	{"logs", "Logging"},
	{"refusals", "Errors that undo a row"},
	{"traps", "Source lines for crashes"},
	{"endless", "Source lines for infinite loops"},
	{"graph", "Pipelines declared in the module"},
}

func TestAllLanguagesBehaveTheSame(t *testing.T) { conform(t, false) }

// conform runs all cases in all languages. The script runtimes of releases do not export weir_stack, so they report no line
// for an infinite loop or in a profile.
func conform(t *testing.T, released bool) {
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			module := l.module(t)
			for _, b := range behaviours {
				if !l.has(b.folder) || released && l.tools == nil && b.folder == "endless" {
					continue
				}
				if b.folder == "endless" {
					t.Run("profile", func(t *testing.T) { checkProfile(t, l, module) })
				}
				t.Run(b.folder, func(t *testing.T) { run(t, l, b.folder, module, udf.ResidentNever) })
				if b.folder == "workflows" || b.folder == "races" {
					t.Run(b.folder+" resident", func(t *testing.T) { run(t, l, b.folder, module, udf.ResidentAlways) })
				}
			}
		})
	}
}

// run compares the output of one function with the expected output.
func run(t *testing.T, l language, name, module string, residency udf.Residency) {
	c := &testCase{language: l, folder: filepath.Join("cases", name), outputs: map[string]bool{}}
	for _, line := range lines(t, filepath.Join(c.folder, "expected.jsonl")) {
		output, text := canonical(t, line)
		c.want, c.outputs[output] = append(c.want, output+" "+text), true
		var letter struct{ Reason string }
		if output == deadLetters && json.Unmarshal(line, &letter) == nil {
			c.reasons = append(c.reasons, letter.Reason)
		}
	}
	pipeline := c.pipeline(t, module)
	log := slog.New(slog.NewJSONHandler(writer(func(line []byte) { c.logged(t, line) }), nil))
	if batch := filepath.Join(c.folder, "batch.jsonl"); exists(batch) { // rows that arrive in one batch
		err := local.Run(t.Context(), local.Options{
			Pipeline: pipeline, Inputs: map[string]local.Input{"": func() (io.ReadCloser, error) { return os.Open(batch) }}, Log: log,
			Write: func(sink string, line []byte) error { c.take(t, sink, "", line); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
	} else {
		err := local.Test(t.Context(), local.TestOptions{
			Pipeline: pipeline, Steps: steps(t, filepath.Join(c.folder, "input.jsonl")), Log: log, Residency: residency,
			Emit: func(r local.Row) { c.take(t, r.Sink, r.Output, r.Line) },
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(c.want)
	slices.Sort(c.got)
	if !slices.Equal(c.got, c.want) {
		missing := slices.DeleteFunc(slices.Clone(c.want), func(s string) bool { return slices.Contains(c.got, s) })
		more := slices.DeleteFunc(slices.Clone(c.got), func(s string) bool { return slices.Contains(c.want, s) })
		t.Errorf("%d lines, want %d\nmissing:\n%s\nnot expected:\n%s", len(c.got), len(c.want), strings.Join(missing, "\n"), strings.Join(more, "\n"))
	}
}

const deadLetters, logLines = "dead_letters", "log"

// testCase is one case directory in one language.
type testCase struct {
	language  language
	folder    string
	outputs   map[string]bool // the outputs that expected lines name
	reasons   []string        // the expected reasons of dead letters
	want, got []string
}

// pipeline writes the case's pipeline file for a module, or uses the pipeline that the module declares.
func (c *testCase) pipeline(t *testing.T, module string) string {
	t.Helper()
	for _, name := range []string{"pipeline.yaml", "pipeline.sql"} {
		if file := filepath.Join(c.folder, name); exists(file) {
			path, text := filepath.Join(t.TempDir(), name), read(t, file)
			if strings.HasSuffix(c.language.name, inProcess) {
				text = withProcess(file, text)
			}
			write(t, path, bytes.ReplaceAll(text, []byte("MODULE"), []byte(module)))
			return path
		}
	}
	declared, err := local.Declared(t.Context(), module)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "pipeline.yaml")
	write(t, path, bytes.ReplaceAll(declared, []byte(`"`+filepath.Base(module)+`"`), []byte(`"`+module+`"`)))
	return path
}

// take records an output row.
func (c *testCase) take(t *testing.T, sink, output string, line []byte) {
	t.Helper()
	switch {
	case sink == "":
		output, line = deadLetters, c.letter(t, line)
	case c.outputs[output]:
	case c.outputs[sink]:
		output = sink
	default:
		output = ""
	}
	_, text := canonical(t, line)
	c.got = append(c.got, output+" "+text)
}

// logged records a log line, if the case expects log lines.
func (c *testCase) logged(t *testing.T, line []byte) {
	t.Helper()
	var l struct{ Level, Msg string }
	if err := json.Unmarshal(line, &l); err != nil {
		t.Fatal(err)
	}
	if c.outputs[logLines] {
		_, text := canonical(t, fmt.Appendf(nil, `{"level":%q,"text":%q}`, l.Level, l.Msg))
		c.got = append(c.got, logLines+" "+text)
	}
}

var place = regexp.MustCompile(`([\w.-]+\.(?:go|c|rs|py|ts|java)):(\d+)`)

// stepID matches the part of a caller's ID that identifies the step of its workflow.
var stepID = regexp.MustCompile(`"w/[0-9a-f]+/`)

// letter returns a dead letter with its record, and with the expected reason if the actual reason matches it. The text
// must match, and for "here: TEXT" so must the line with the comment "here".
func (c *testCase) letter(t *testing.T, line []byte) []byte {
	t.Helper()
	var l struct {
		Reason string
		Value  []byte
	}
	if err := json.Unmarshal(line, &l); err != nil {
		t.Fatal(err)
	}
	for _, reason := range c.reasons {
		text, here := strings.CutPrefix(reason, "here: ")
		if strings.Contains(l.Reason, text) && (!here || c.isHere(t, l.Reason)) {
			l.Reason = reason
			break
		}
	}
	reason, err := json.Marshal(l.Reason)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Appendf(nil, `{"record":%s,"reason":%s}`, stepID.ReplaceAll(l.Value, []byte(`"w/STEP/`)), reason)
}

// isHere reports whether a reason names the line with the comment.
func (c *testCase) isHere(t *testing.T, reason string) bool {
	t.Helper()
	source := filepath.Base(c.folder) + c.language.ending
	for i, line := range lines(t, filepath.Join(c.folder, source)) {
		if bytes.HasSuffix(line, []byte(" here")) {
			return slices.ContainsFunc(place.FindAllStringSubmatch(reason, -1), func(m []string) bool { return m[1] == source && m[2] == fmt.Sprint(i+1) })
		}
	}
	return false
}

// steps reads an input as weir test does.
func steps(t *testing.T, file string) []local.Step {
	t.Helper()
	var steps []local.Step
	for i, line := range lines(t, file) {
		var fields struct {
			Input    string          `json:"@input"`
			Clock    time.Time       `json:"@clock"`
			Response json.RawMessage `json:"@response"`
		}
		if err := json.Unmarshal(line, &fields); err != nil {
			t.Fatal(err)
		}
		step := local.Step{Source: fields.Input, Clock: fields.Clock, Response: fields.Response, Place: fmt.Sprintf("%s:%d", file, i+1)}
		if fields.Clock.IsZero() && fields.Response == nil {
			step.Record = line
		}
		steps = append(steps, step)
	}
	return steps
}

// canonical returns a line without the name of its output, and that name.
func canonical(t *testing.T, line []byte) (output, text string) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(line))
	d.UseNumber()
	var v map[string]any
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	output, _ = v["@output"].(string)
	delete(v, "@output")
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return output, string(b)
}

func lines(t *testing.T, file string) [][]byte {
	t.Helper()
	return bytes.Split(bytes.TrimSuffix(read(t, file), []byte("\n")), []byte("\n"))
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func write(t *testing.T, file string, text []byte) {
	t.Helper()
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

type writer func([]byte)

func (w writer) Write(b []byte) (int, error) { w(b); return len(b), nil }

func TestTheLanguageSupportPageMatchesTheCases(t *testing.T) {
	var list strings.Builder
	for _, b := range behaviours {
		list.WriteString("- [" + b.title + "](../../sdk/conformance/cases/" + b.folder + ")\n")
		for _, l := range languages {
			if !l.has(b.folder) {
				t.Errorf("cases/%s has no example in %s", b.folder, l.name)
			}
		}
	}
	if page := string(read(t, "../../docs/functions/language-support.md")); !strings.Contains(page, list.String()) {
		t.Errorf("docs/functions/language-support.md does not have this list:\n%s", list.String())
	}
	folders, err := os.ReadDir("cases")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range folders {
		if exists(filepath.Join("cases", f.Name(), "expected.jsonl")) && !strings.Contains(list.String(), "/"+f.Name()+")") {
			t.Errorf("nothing runs cases/%s", f.Name())
		}
	}
}
