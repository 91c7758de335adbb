package weir_test

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/tools/cli"
)

// forbidden are words that no page may have: folders of somebody's machine.
var forbidden = regexp.MustCompile(`/work/|/root/|/home/[a-z]|/Users/[a-z]`)

var (
	fence    = regexp.MustCompile("(?ms)^```.*?^```$")
	codeSpan = regexp.MustCompile("`[^`\n]*`")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading  = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
	metric   = regexp.MustCompile(`desc\("(weir_[a-z_]+)"`)
)

func TestRelativeLinksOfAllPagesLeadSomewhere(t *testing.T) {
	seen, headings := 0, map[string]map[string]bool{}
	eachPage(t, func(page, text string) {
		prose := codeSpan.ReplaceAllString(fence.ReplaceAllString(text, ""), "")
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			if strings.Contains(m[1], "://") || strings.HasPrefix(m[1], "mailto:") {
				continue
			}
			seen++
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), filepath.FromSlash(file))
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: the link %s leads nowhere", page, m[1])
				continue
			}
			if anchor != "" && headings[target] == nil {
				headings[target] = anchors(t, target)
			}
			if anchor != "" && !headings[target][anchor] {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
	})
	if seen < 20 {
		t.Fatalf("only %d links were seen: the walk is broken", seen)
	}
}

// columns is how wide a line may be, for people who read pages as text. Table rows and
// code blocks cannot be wrapped.
const columns = 120

func TestPagesAreWrapped(t *testing.T) {
	eachPage(t, func(page, text string) {
		fenced := false
		for n, line := range strings.Split(text, "\n") {
			fenced = fenced != strings.HasPrefix(line, "```")
			if width := utf8.RuneCountInString(line); width > columns && !fenced && !strings.HasPrefix(line, "|") {
				t.Errorf("%s:%d has %d columns, and %d are allowed", page, n+1, width, columns)
			}
		}
	})
}

func TestNoPageNamesAMachine(t *testing.T) {
	eachPage(t, func(page, text string) {
		for n, line := range strings.Split(text, "\n") {
			if word := forbidden.FindString(line); word != "" {
				t.Errorf("%s:%d: %q", page, n+1, word)
			}
		}
	})
}

// formatHistory matches what only the changelog and the page on upgrading may mention.
var formatHistory = regexp.MustCompile(`(?i)a1daa13|de01b09|9edf33c|aec6476|catalog\s+(level|format)|plan\s+version|\bABI\s+(version\s+)?\d`)

func TestTheManualMentionsNoCommitOrFormatVersion(t *testing.T) {
	exempt := regexp.MustCompile(`^docs/(adr/|internals/|operate/upgrades\.md)`)
	eachPage(t, func(page, text string) {
		page = filepath.ToSlash(page)
		forUsers := page == "README.md" || strings.HasPrefix(page, "examples/") || strings.HasPrefix(page, "docs/") && !exempt.MatchString(page)
		if word := formatHistory.FindString(text); forUsers && word != "" {
			t.Errorf("%s mentions %q; describe today's product, and move the history to the changelog", page, word)
		}
	})
}

func TestEveryMetricIsExplained(t *testing.T) {
	source, operations := read(t, "platform/base/metrics/names.go"), read(t, "docs/reference/metrics.md")
	names := map[string]bool{}
	for _, m := range metric.FindAllStringSubmatch(source, -1) {
		names[m[1]] = true
		if !strings.Contains(operations, "`"+m[1]+"`") {
			t.Errorf("docs/reference/metrics.md does not explain the metric %s", m[1])
		}
	}
	if len(names) < 10 {
		t.Fatalf("only %d metrics were seen: the table in names.go is written in another way", len(names))
	}
	for _, m := range regexp.MustCompile("`(weir_[a-z_]+)`").FindAllStringSubmatch(operations, -1) {
		if !names[m[1]] {
			t.Errorf("docs/reference/metrics.md explains %s, which is no metric", m[1])
		}
	}
}

func TestEveryServerFlagIsExplained(t *testing.T) {
	page := read(t, "docs/reference/server-flags.md")
	own, _, _ := strings.Cut(helpOf(t, []string{"server"}), "\nGlobal Flags:")
	flags := regexp.MustCompile(`(?m)^ +(?:-[a-z], )?(--[a-z-]+)`).FindAllStringSubmatch(own, -1)
	if len(flags) < 30 {
		t.Fatalf("only %d flags were found in the help text", len(flags))
	}
	for _, m := range flags {
		if m[1] != "--help" && !strings.Contains(page, "`"+m[1]+"`") {
			t.Errorf("docs/reference/server-flags.md does not describe the flag %s", m[1])
		}
	}
}

// helpOf is what a command says of itself.
func helpOf(t *testing.T, path []string) string {
	t.Helper()
	var out bytes.Buffer
	env := cli.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}
	if code := cli.Main(context.Background(), append(path[:len(path):len(path)], "--help"), env); code != cli.ExitOK {
		t.Fatalf("help of %v: exit code %d: %s", path, code, out.String())
	}
	return out.String()
}

// subcommands reads the commands out of a help text: indented names under a
// heading of a group, before the flags.
func subcommands(help string) []string {
	_, list, found := strings.Cut(help, "\n  weir ")
	if !found || !strings.Contains(help, " [command]\n") {
		return nil
	}
	list, _, _ = strings.Cut(list, "\nFlags:")
	var names []string
	for _, m := range regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z]`).FindAllStringSubmatch(list, -1) {
		if m[1] != "help" {
			names = append(names, m[1])
		}
	}
	return names
}

// eachPage visits every markdown page that is ours.
func eachPage(t *testing.T, visit func(page, text string)) {
	t.Helper()
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && file != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" || d.Name() == "bin") {
			return filepath.SkipDir
		}
		if strings.HasSuffix(file, ".md") {
			visit(file, read(t, file))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// anchors are the names by which a page's headings can be linked to.
func anchors(t *testing.T, page string) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(read(t, page), ""), -1) {
		name := strings.ToLower(strings.TrimSpace(m[1]))
		name = regexp.MustCompile(`[^\p{L}\p{N} _-]`).ReplaceAllString(name, "")
		out[strings.ReplaceAll(name, " ", "-")] = true
	}
	return out
}

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
