package weir_test

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/docs"
	"github.com/weirstream/weir/platform/tools/cli"
)

func TestTheDocsCommandFindsPages(t *testing.T) {
	for topic, want := range map[string]string{
		"backfill":      read(t, "docs/operate/backfill.md"),
		"sql":           read(t, "docs/sql/README.md"),
		"SQL/windows":   read(t, "docs/sql/windows.md"),
		"how weir":      read(t, "docs/concepts/how-weir-works.md"),
		"windows":       "\nfunctions/windows ",
		"on_data_lost":  "\noperate/resync ",
		"../../go.mod":  "no page of the manual mentions",
		"no such thing": "no page of the manual mentions",
	} {
		var out strings.Builder
		cli.Main(t.Context(), []string{"docs", topic}, cli.Env{Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }, Manual: docs.Manual})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %.300s", topic, out.String())
		}
	}
}

// The file has the format of llmstxt.org, and the sections of the manual's index.
func TestTheListForLanguageModelsIsCurrent(t *testing.T) {
	var list strings.Builder
	list.WriteString("# Weir\n\n> Weir is a stateful stream processor. It runs SQL queries and WebAssembly functions over partitioned topics and external systems, with exactly-once results.\n\n" +
		"The links are relative to this file. `weir docs TOPIC` prints a page offline.\n")
	for _, row := range regexp.MustCompile(`(?m)^\| (\w[^|]*) \| (\[.*)$`).FindAllStringSubmatch(read(t, "docs/README.md"), -1) {
		fmt.Fprintf(&list, "\n## %s\n\n", row[1])
		for _, target := range link.FindAllStringSubmatch(row[2], -1) {
			fmt.Fprintf(&list, "- [%s](%s)\n", heading.FindStringSubmatch(read(t, "docs/"+target[1]))[1], target[1])
		}
		if row[1] == "Connectors" { // the index links to their matrix
			files, _ := fs.Glob(docs.Manual, "connectors/*.md")
			for _, file := range files {
				if !strings.Contains(row[2], "("+file+")") {
					fmt.Fprintf(&list, "- [%s](%s)\n", heading.FindStringSubmatch(read(t, "docs/"+file))[1], file)
				}
			}
		}
	}
	checkGenerated(t, "docs/llms.txt", list.String())
}

func TestTheTimerExamplesAreConformanceCases(t *testing.T) {
	for _, file := range []string{"sdk/conformance/cases/event_timer/event_timer.py", "sdk/conformance/cases/event_timer/event_timer.ts"} {
		if !strings.Contains(read(t, "docs/functions/timers.md"), read(t, file)) {
			t.Errorf("docs/functions/timers.md does not contain %s", file)
		}
	}
}
