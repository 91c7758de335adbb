package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// Names within a case's folder.
const (
	casesFolder  = "testdata"
	inputFile    = "input.jsonl"
	expectedFile = "expected.jsonl"
)

func (a *app) testCommand() *cobra.Command {
	var (
		pattern, pipeline string
		environment       string
		update, asIs      bool
		record            bool
		o                 outputFormat
	)
	cmd := &cobra.Command{
		Use:   "test [DIR]",
		Short: "Test a project without a server",
		Long: `Run the tests of a project in this process, with its real modules and a virtual clock.
The exit code is 4 if any test fails.

Each file in DIR/tests runs all pipelines of weir-project.yaml together. It lists steps
with rows for topics and external tables, and the expected rows of views and sinks:

  steps:
    - insert:
        orders: [{id: 1, city: Oslo, amount: 10}]
      expect:
        revenue: [{city: Oslo, total: 10}]

Each test case in DIR/testdata runs one pipeline, and compares its output with a golden
file. The rest of this text describes these cases.

A test case is a directory that contains input.jsonl (optionally gzipped) and
expected.jsonl. If the pipeline has several sources, either name the source in the
"@input" field of each line, or use one input.SOURCE.jsonl file per source; these
files are read one after another. For a CSV source, you can use input.csv or
input.SOURCE.csv with a header row.

An input line such as {"@watermark":"2026-01-05T10:00:00Z"} advances event time, and
"@clock" advances processing time. A line with "@send" or "@call" and an address is a
message to a stateful function. Delayed messages are delivered in virtual time until
none remain.

A line such as {"@response":{"endpoint":"risk","path":"/score","json":{"risk":3}}}
provides a mock response to the requests caused by subsequent lines. If there is no
such line, the real server is called.

In expected.jsonl, the "@output" field names the output or sink of a line; the default
is the first output. Dead letters use the output "dead_letters". Lines are compared as
JSON in any order, because order is guaranteed only within a key.

Lookup joins query their external systems, as they do on a server.

If a module's source has changed, the module is rebuilt first with the project's build
tool (such as build.sh, go build or make), or with the command last passed to weir dev
--build. Changes are detected by content, not by modification time.`,
		Example: `  weir test
  weir test ./alert --run late
  weir test --update`,
		Args: atMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.env.Local.RunTest == nil {
				return errNotBuiltIn(cmd)
			}
			only, err := regexp.Compile(pattern)
			if err != nil {
				return usageError(fmt.Errorf("--run %q: %w", pattern, err), "--run takes a regular expression that is matched against case names")
			}
			dir, searched := dirOf(args), casesFolder
			var cases []runnableCase
			hasTests := pipeline == "" && len(projectTestFiles(dir)) > 0
			if record && !hasTests {
				return usageError(fmt.Errorf("--record-schemas requires a project with tests in %s", filepath.Join(dir, projectTests)), "write a test first")
			}
			if hasTests {
				searched = projectTests
				var tester ProjectTester
				if cases, tester, err = a.projectCases(cmd, dir, environment, only, !asIs, record); err != nil {
					return err
				}
				defer func() { _ = tester.Close() }() // at worst, a temporary directory remains
			}
			if !hasTests || hasGoldenCases(dir) {
				golden, err := a.goldenCases(cmd, dir, pipeline, only, !asIs, update)
				if err != nil {
					return err
				}
				cases = append(cases, golden...)
			}
			if len(cases) == 0 {
				return fail(ExitNotFound, fmt.Errorf("no test cases in %s", filepath.Join(dir, searched)),
					"a test is a YAML file in %s, or a directory in %s that contains %s and %s", projectTests, casesFolder, inputFile, expectedFile)
			}
			return a.runCases(cmd, cases, o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&pattern, "run", "", "run only the cases whose name matches this regular expression")
	f.StringVar(&pipeline, "pipeline", "", "pipeline file (default: DIR/"+pipelineFile+" or DIR/"+pipelineQuery+")")
	a.environmentFlag(cmd, &environment)
	f.BoolVar(&asIs, "no-build", false, "do not rebuild modules")
	f.BoolVar(&record, "record-schemas", false, "first store the columns of external tables, as the server reads them, in "+schemasFile)
	f.BoolVar(&update, "update", false, "overwrite expected.jsonl with the actual output")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// runnableCase is a test of either kind.
type runnableCase struct {
	name   string
	golden bool
	run    func() (diff string, _ error)
}

func hasGoldenCases(dir string) bool {
	_, noCases := os.Stat(filepath.Join(dir, casesFolder))
	_, noPipeline := os.Stat(pipelineOf(dir))
	return noCases == nil && noPipeline == nil
}

// goldenCases returns the cases in testdata whose names match.
func (a *app) goldenCases(cmd *cobra.Command, dir, pipeline string, only *regexp.Regexp, build, update bool) (cases []runnableCase, _ error) {
	if _, err := projectDir([]string{dir}, pipeline); err != nil {
		return nil, err
	}
	pipeline = orDefault(pipeline, pipelineOf(dir))
	found, err := findCases(dir, only)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	if err := a.ensureRuntimes(cmd.Context(), pipeline); err != nil {
		return nil, err
	}
	if build {
		if err := a.buildChanged(cmd.Context(), pipeline); err != nil {
			return nil, err
		}
	}
	for _, c := range found {
		cases = append(cases, runnableCase{c.name, true, func() (string, error) { return a.runCase(cmd, dir, pipeline, c, update) }})
	}
	return cases, nil
}

// testCase is a folder of golden files.
type testCase struct {
	name   string
	dir    string
	inputs map[string]string // path by source; "" is the only one
}

func findCases(dir string, only *regexp.Regexp) ([]testCase, error) {
	root := filepath.Join(dir, casesFolder)
	entries, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fail(ExitNotFound, fmt.Errorf("cannot find test cases: %w", err), "a test case is a directory in testdata that contains input.jsonl and expected.jsonl; weir init creates an example")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot find test cases: %w", err)
	}
	var cases []testCase
	for _, e := range entries {
		if !e.IsDir() || !only.MatchString(e.Name()) {
			continue
		}
		c := testCase{name: e.Name(), dir: filepath.Join(root, e.Name()), inputs: map[string]string{}}
		files, err := os.ReadDir(c.dir)
		if err != nil {
			return nil, fmt.Errorf("cannot find test cases: %w", err)
		}
		for _, f := range files {
			plain := strings.TrimSuffix(f.Name(), ".gz")
			kind := filepath.Ext(plain)
			if kind != ".jsonl" && kind != ".csv" {
				continue
			}
			source, ok := strings.CutPrefix(strings.TrimSuffix(plain, kind)+".", "input.")
			if !ok {
				continue
			}
			source = strings.TrimSuffix(source, ".")
			if other := c.inputs[source]; other != "" {
				return nil, fail(ExitRefused, fmt.Errorf("test case %s has two files for the same input: %s and %s", c.name, filepath.Base(other), f.Name()), "remove one of the two files")
			}
			c.inputs[source] = filepath.Join(c.dir, f.Name())
		}
		if len(c.inputs) > 0 {
			cases = append(cases, c)
		}
	}
	return cases, nil
}

func (a *app) runCases(cmd *cobra.Command, cases []runnableCase, o outputFormat) error {
	p, w := a.out(), a.env.Stdout
	bad, other := 0, 0 // those with other output than is expected
	var j []byte
	for i, c := range cases {
		start := time.Now()
		line := a.startProgress(waiting("running case " + c.name))
		diff, err := c.run()
		line.end()
		if cmd.Context().Err() != nil {
			return cmd.Context().Err()
		}
		took := time.Since(start)
		if err != nil || diff != "" {
			bad++
		}
		if diff != "" && c.golden {
			other++
		}
		if o == formatJSON {
			if i > 0 {
				j = append(j, ',')
			}
			j = appendText(append(j, `{"case":`...), c.name)
			j = append(j, fmt.Sprintf(`,"ok":%t,"took_ms":%d,"error":`, err == nil && diff == "", took.Milliseconds())...)
			if err != nil {
				j = appendText(j, explain(err).text)
			} else {
				j = appendText(j, "")
			}
			j = append(appendText(append(j, `,"diff":`...), diff), '}')
			continue
		}
		switch {
		case err != nil:
			f := explain(err)
			fmt.Fprintf(w, "%s  %s %s\n%s\n", p.red("FAIL"), c.name, p.dim("("+span(took)+")"), inset(f.text))
			if f.hint != "" {
				fmt.Fprintf(w, "    %s %s\n", p.bold("hint:"), f.hint)
			}
		case diff != "":
			fmt.Fprintf(w, "%s  %s %s\n%s\n", p.red("FAIL"), c.name, p.dim("("+span(took)+")"), inset(diff))
		default:
			fmt.Fprintf(w, "%s    %s %s\n", p.green("ok"), c.name, p.dim("("+span(took)+")"))
		}
	}
	if o == formatJSON {
		if err := indent(w, append(append([]byte{'['}, j...), ']')); err != nil {
			return err
		}
	}
	if bad == 0 {
		return nil
	}
	if o != formatJSON {
		hint := ""
		if other > 0 {
			hint = "; to accept the new output, run: weir test --update"
		}
		a.confirm("%d of %d cases failed%s", bad, len(cases), hint)
	}
	return said(ExitRefused)
}

func inset(s string) string {
	return "    " + strings.ReplaceAll(strings.TrimRight(s, "\n"), "\n", "\n    ")
}

// runCase gives the difference between what is expected and what came out.
func (a *app) runCase(cmd *cobra.Command, dir, pipeline string, c testCase, update bool) (string, error) {
	golden := filepath.Join(c.dir, expectedFile)
	text, err := os.ReadFile(golden)
	if err != nil && !(update && errors.Is(err, os.ErrNotExist)) {
		return "", err
	}
	want, err := parseGolden(text)
	if err != nil && !update {
		return "", fmt.Errorf("%s: %w", golden, err)
	}
	steps, err := a.testSteps(c)
	if err != nil {
		return "", err
	}
	var rows []TestRow
	err = a.env.Local.RunTest(cmd.Context(), TestOptions{
		Dir: dir, Pipeline: pipeline, Steps: steps, Log: a.env.Stderr,
		Emit: func(r TestRow) {
			r.Line = bytes.Clone(r.Line)
			rows = append(rows, r)
		},
	})
	if err != nil {
		return "", err
	}
	got, err := goldenRows(rows, want, update)
	if err != nil {
		return "", err
	}
	if update {
		return "", os.WriteFile(golden, writeGolden(got), 0o644)
	}
	return compareGolden(want, got), nil
}

// sinksOf lists the names that rows came out under.
func sinksOf(rows []TestRow) []string {
	var names []string
	for _, r := range rows {
		if !slices.Contains(names, r.Sink) {
			names = append(names, r.Sink)
		}
	}
	return names
}
