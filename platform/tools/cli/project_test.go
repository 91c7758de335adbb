package cli

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// madeProject returns a project whose build.sh copies its source to its module.
func madeProject(t *testing.T) string {
	t.Helper()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "testdata", "first"), 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, dir, "pipeline.yaml", "pipeline: alerts\nmodule: m.wasm\nsources:\n  s: {topic: s}\noperators:\n  o: {function: f, input: s}\nsinks:\n  out: {topic: out, input: o}\n")
	write(t, dir, "main.c", "\x00asm one")
	write(t, dir, "build.sh", "cat main.c >m.wasm; ! grep broken main.c\n")
	write(t, dir, "testdata/first/input.jsonl", "{}\n")
	write(t, dir, "testdata/first/expected.jsonl", "")
	return dir
}

func TestWeirTestBuildsOnlyChangedModules(t *testing.T) {
	dir, tested := madeProject(t), ""
	local := Local{RunTest: func(_ context.Context, o TestOptions) error {
		b, err := os.ReadFile(filepath.Join(o.Dir, "m.wasm"))
		tested = strings.TrimPrefix(string(b), "\x00asm ")
		return err
	}}
	for _, c := range []struct {
		source, flag, tested string
		built                bool
		exit                 int
	}{
		{source: "one", tested: "one", built: true},
		{source: "one", tested: "one"},
		{source: "two", tested: "one", flag: "--no-build"},
		{source: "two", tested: "two", built: true},
		{source: "broken", exit: ExitRefused},
	} {
		tested = ""
		write(t, dir, "main.c", "\x00asm "+c.source)
		args := []string{"test", dir}
		if c.flag != "" {
			args = append(args, c.flag)
		}
		_, errs, exit := run(t, "", "", local, args...)
		if exit != c.exit || tested != c.tested || strings.Contains(errs, "built ") != c.built {
			t.Errorf("%+v: exit %d, tested %q: %s", c, exit, tested, errs)
		}
	}
}

func TestApplyWarnsOfAModuleThatIsOlderThanItsSource(t *testing.T) {
	dir := madeProject(t)
	_, url := newFake(t)
	file := filepath.Join(dir, "pipeline.yaml")
	for _, c := range []struct {
		source       string
		build        bool
		warns, built bool
	}{
		{source: "one", build: true, built: true},
		{source: "one"},
		{source: "two", warns: true},
		{source: "two", build: true, built: true},
		{source: "two", build: true},
	} {
		write(t, dir, "main.c", "\x00asm "+c.source)
		args := []string{"pipeline", "apply", file, "--allow-dropped-state"}
		if c.build {
			args = append(args, "--build")
		}
		_, errs, exit := run(t, url, "", Local{}, args...)
		if exit != 0 || strings.Contains(errs, "is older than its source") != c.warns || strings.Contains(errs, "built ") != c.built {
			t.Errorf("%+v: exit %d: %s", c, exit, errs)
		}
	}
}

func TestDeleteAsksForConfirmation(t *testing.T) {
	t.Run("pipeline", func(t *testing.T) { testConfirmation(t, "pipeline", "alerts") })
	t.Run("topic", func(t *testing.T) { testConfirmation(t, "topic", "flights") })
}

func testConfirmation(t *testing.T, kind, name string) {
	for _, c := range []struct {
		answer, flag    string
		terminal, asked bool
		exit            int
	}{
		{terminal: false},
		{terminal: true, flag: "--yes"},
		{terminal: true, asked: true, answer: "y\n"},
		{terminal: true, asked: true, answer: "Yes\n"},
		{terminal: true, asked: true, answer: "\n", exit: ExitInterrupted},
		{terminal: true, asked: true, answer: "", exit: ExitInterrupted},
	} {
		_, url := newFake(t)
		var errs bytes.Buffer
		args := []string{kind, "delete", name}
		if c.flag != "" {
			args = append(args, c.flag)
		}
		env := Env{
			Stdin: strings.NewReader(c.answer), Stdout: io.Discard, Stderr: &errs, InTerminal: c.terminal, ErrTerminal: c.terminal,
			Getenv: func(name string) string { return map[string]string{"WEIR_SERVER": url}[name] },
		}
		if kind == "topic" && Main(t.Context(), []string{"topic", "create", name}, env) != 0 {
			t.Fatal(errs.String())
		}
		exit := Main(t.Context(), args, env)
		if exit != c.exit || strings.Contains(errs.String(), "[y/N]") != c.asked || strings.Contains(errs.String(), "deleted "+kind) != (c.exit == 0) {
			t.Errorf("%+v: exit %d: %s", c, exit, errs.String())
		}
	}
}

func TestCommandsOfOtherProgramsGetASuggestion(t *testing.T) {
	for line, want := range map[string]string{
		"get pipelines":            "weir pipeline list",
		"get pipeline flights":     "weir pipeline status NAME",
		"describe pipeline x":      "weir pipeline status NAME",
		"pipeline describe x":      "weir pipeline status NAME",
		"pipeline get x":           "weir pipeline status NAME",
		"pipeline restart x":       "weir pipeline stop NAME, then: weir pipeline resume NAME",
		"pipeline start x":         "weir pipeline resume NAME",
		"topic consume x":          "weir topic read NAME --from start",
		"consume x":                "weir topic read NAME --from start",
		"apply -f pipeline.yaml":   "weir pipeline apply FILE",
		"pipeline apply -f p.yaml": "pass the file as an argument: weir pipeline apply FILE",
		"create topic x":           "weir topic create NAME",
		"module describe x":        "weir module info NAME",
		"pipeline aply":            "did you mean: weir pipeline apply",
	} {
		if _, errs, exit := run(t, "", "", Local{}, strings.Fields(line)...); exit != ExitUsage || !strings.Contains(errs, want+"\n") {
			t.Errorf("%s: exit %d: %s", line, exit, errs)
		}
	}
}

// Every suggested command exists.
func TestSuggestedCommandsExist(t *testing.T) {
	root := (&app{env: Env{Getenv: func(string) string { return "" }}}).root()
	for under, words := range others {
		for word, to := range words {
			if under == "" {
				continue // applies only if there is such a subcommand
			}
			args := strings.Fields(strings.ReplaceAll(to, ",", " "))
			if under != "weir" {
				args = append([]string{under}, args...)
			}
			if c, _, err := root.Find(args); err != nil || c == root || under != "weir" && c.Name() == under {
				t.Errorf("%s %s leads to %q: %v", under, word, to, err)
			}
		}
	}
}
