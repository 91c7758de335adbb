package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// java creates a project, or skips the test if the JDK or Maven is not installed.
func java(t *testing.T, kind, name string) (dir string) {
	t.Helper()
	for _, program := range []string{"javac", "mvn"} {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("CI") == "" {
			t.Skipf("no %s: functions in Java are not compiled", program)
		}
	}
	dir = filepath.Join(t.TempDir(), name)
	if _, errs, exit := weir(t, "", "init", "--lang", "java", "--template", kind, dir); exit != 0 {
		t.Fatal(errs)
	}
	return dir
}

// passes runs the test cases in a project's testdata directory.
func passes(t *testing.T, dir string, flags ...string) {
	t.Helper()
	if out, errs, exit := weir(t, "", append([]string{"test", dir}, flags...)...); exit != 0 || !strings.HasPrefix(out, "ok ") {
		t.Fatalf("%s: exit %d: %s%s", dir, exit, out, errs)
	}
}

// Following the page must result in a tested function. The other templates are compiled and tested as well.
func TestTheJavaGuideWorks(t *testing.T) {
	testseed.SkipUnlessFull(t)
	dir := java(t, "keyed", "clicks")
	others := []string{java(t, "map", "orders"), java(t, "timer", "sessions"), java(t, "function", "shop")}
	for _, other := range others {
		err := filepath.WalkDir(filepath.Join(other, "functions/src"), func(path string, d os.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			rel, err := filepath.Rel(other, path)
			if err == nil {
				err = os.Rename(path, filepath.Join(dir, rel))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile("../../../docs/functions/java.md")
	if err != nil {
		t.Fatal(err)
	}
	ran := 0
	for line := range strings.Lines(string(page)) {
		switch strings.TrimSuffix(line, "\n") {
		case "    weir init --lang java clicks", "    cd clicks": // done above
		case "    weir test":
			passes(t, dir)
		case "    mvn -q test":
			sh(t, dir, "mvn", "-B", "-ntp", "-q", "test")
		default:
			continue // installs software, or runs until it is stopped
		}
		ran++
	}
	if ran != 4 {
		t.Errorf("%d steps of the page were taken, want 4", ran)
	}
	module, err := os.ReadFile(filepath.Join(dir, "clicks.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	for _, other := range others {
		if err := os.WriteFile(filepath.Join(other, filepath.Base(other)+".wasm"), module, 0o600); err != nil {
			t.Fatal(err)
		}
		passes(t, other, "--no-build")
	}
	_, snippet, _ := strings.Cut(string(page), "```java\n")
	snippet, _, _ = strings.Cut(snippet, "```")
	source, err := os.ReadFile(filepath.Join(dir, "functions/src/main/java/functions/Counter.java"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(source), strings.TrimSpace(snippet)) {
		t.Errorf("the page shows what is not in the project:\n%s", snippet)
	}
}

func TestAPoisonRowInJavaIsIsolated(t *testing.T) {
	testseed.SkipUnlessFull(t)
	dir := java(t, "scalar", "shop")
	source, err := os.ReadFile("testdata/hostile.java")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "functions/src/main/java/functions/Hostile.java"), source, 0o600)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "hostile.yaml"), []byte(`pipeline: hostile
module: shop.wasm
sources:
  asks: {topic: asks, format: json, columns: "what:utf8"}
operators:
  hostile: {function: hostile, input: asks}
sinks:
  out: {topic: out, input: hostile, format: json}
`), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	passes(t, dir)                   // the template's own function
	at := func(text string) string { // the line that contains text
		before, _, found := strings.Cut(string(source), text)
		if !found {
			t.Fatalf("%s is not in the source", text)
		}
		return fmt.Sprintf("Hostile.java:%d: ", strings.Count(before, "\n")+1)
	}
	in := func(method, begins string) string {
		return "functions.Hostile." + method + "(" + strings.TrimSuffix(at(begins), ": ") + ")"
	}
	reasons := map[string][]string{
		"refuse":      {at(`"refuse" ->`) + "IllegalArgumentException: a bad row"},
		"null":        {at(`"null" ->`) + "NullPointerException"},
		"index":       {at(`"index" ->`) + "IndexOutOfBoundsException"},
		"division":    {at(`"division" ->`) + "ArithmeticException: / by zero"},
		"remainder":   {at(`"remainder" ->`) + "ArithmeticException: / by zero"},
		"cast":        {at(`"cast" ->`) + "ClassCastException"},
		"recursion":   {"stack limit exceeded", in("deeper", "return n < 0")},
		"memory":      {"memory limit exceeded", "the limit is 64 MiB", in("hostile", "seen.rows++")},
		"loop":        {"time limit exceeded", in("hostile", "seen.rows++")},
		"large state": {"state note", "the limit is 65536"},
		"many rows":   {at("out.emit") + "the effects of one row exceed the limit of 8388608 bytes"},
	}
	var input strings.Builder
	for what := range reasons {
		fmt.Fprintf(&input, "{\"what\":\"good\"}\n{\"what\":%q}\n", what)
	}
	input.WriteString("{\"what\":\"log\"}\n{\"what\":\"math\"}\n{\"what\":\"library\"}\n{\"what\":\"patterns\"}\n")
	out, letters := filepath.Join(dir, "out.jsonl"), filepath.Join(dir, "letters.jsonl")
	_, said, exit := weir(t, input.String(), "run", filepath.Join(dir, "hostile.yaml"), "--input", "-", "--output", "out="+out, "--output", "dead_letters="+letters)
	if exit != 0 || !strings.Contains(said, "a line of 5 words") {
		t.Fatalf("exit %d: %s", exit, said)
	}
	good, others := 0, map[string]bool{}
	for _, row := range rowsIn(t, out) {
		if row["what"] != "good" {
			others[row["what"].(string)] = true
		} else if good++; row["rows"] != float64(good) {
			t.Errorf("good row %d is counted as %v", good, row["rows"])
		}
	}
	if good != len(reasons) || len(others) != 3 || !others["last other"] || !others["1.4142135623730951 -1.0 truefalse-214748364803"] || !others["[a, b] 2026-02-28 1.50"] {
		t.Errorf("%d good rows, want %d, and %v", good, len(reasons), others)
	}
	seen := map[string]bool{}
	for _, letter := range rowsIn(t, letters) {
		value, err := base64.StdEncoding.DecodeString(letter["value"].(string))
		var ask struct{ What string }
		if err == nil {
			err = json.Unmarshal(value, &ask)
		}
		if err != nil {
			t.Fatal(err)
		}
		seen[ask.What] = true
		for _, want := range reasons[ask.What] {
			if reason := letter["reason"].(string); !strings.Contains(reason, want) {
				t.Errorf("%s: the reason is %q, want %q in it", ask.What, reason, want)
			}
		}
	}
	if len(seen) != len(reasons) {
		t.Errorf("dead letters of %v, want %d", seen, len(reasons))
	}
}
