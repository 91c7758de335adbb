package compat

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli"
)

var (
	subcommandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +\S`)
	aliasesSection = regexp.MustCompile(`\nAliases:\n  (.*)`)
	usageLine      = regexp.MustCompile(`\nUsage:\n  weir((?: [a-z][a-z-]*)*)`)
	flagLine       = regexp.MustCompile(`(?m)^ +(?:(-[a-zA-Z]), )?(--[a-z0-9-]+)(.*)$`)
	flagDefault    = regexp.MustCompile(`\(default ([^()]+)\)$`)
)

// helpFunc runs a command line that includes --help, and returns the help text or the error message.
type helpFunc func(args ...string) string

func helpOfBinary(t *testing.T, binary string) helpFunc {
	return func(args ...string) string {
		out, _ := command(t.Context(), ".", binary, args...)
		return out
	}
}

// helpOfToday runs the CLI in this process, because hundreds of processes would take half a minute.
func helpOfToday(args ...string) string {
	var out strings.Builder
	cli.Main(context.Background(), args, cli.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }})
	return strings.TrimSpace(out.String())
}

// addCommands adds the command with the given words, its flags and their defaults, and its subcommands.
func (s surface) addCommands(helpOf helpFunc, words []string) {
	help := helpOf(append(slices.Clone(words), "--help")...)
	usage := usageLine.FindStringSubmatch(help)
	if usage == nil || len(strings.Fields(usage[1])) < len(words) { // the help of a parent
		return
	}
	name := strings.Join(append([]string{"weir"}, words...), " ")
	s.add("command", name)
	if m := aliasesSection.FindStringSubmatch(help); m != nil {
		for alias := range strings.SplitSeq(m[1], ", ") {
			s.add("command", name[:strings.LastIndex(name, " ")], alias)
		}
	}
	help, _, _ = strings.Cut(help[strings.Index(help, "\nUsage:"):], "\nGlobal Flags:")
	subcommands, flags, _ := strings.Cut(help, "\nFlags:")
	for _, m := range flagLine.FindAllStringSubmatch(flags, -1) {
		if m[2] == "--help" {
			continue
		}
		if s.add("flag", name, m[2]); m[1] != "" {
			s.add("flag", name, m[1])
		}
		if value := flagDefault.FindStringSubmatch(m[3]); value != nil {
			s.add("default", name, m[2], value[1])
		}
	}
	for section := range strings.SplitSeq(subcommands, "\n\n") {
		if title, _, _ := strings.Cut(strings.TrimSpace(section), "\n"); title == "Usage:" || title == "Examples:" || title == "Aliases:" {
			continue
		}
		for _, m := range subcommandLine.FindAllStringSubmatch(section, -1) {
			if m[1] != "help" && m[1] != "weir" {
				s.addCommands(helpOf, append(slices.Clone(words), m[1]))
			}
		}
	}
}

const probeTable = "CREATE TEMPORARY TABLE t (n INT) WITH ('connector' = 'datagen', 'number-of-rows' = '1'); "

// metadataStatements are the statements whose result columns are defined by Weir rather than by the query.
var metadataStatements = []string{
	"SHOW CATALOGS", "SHOW CURRENT CATALOG", "SHOW DATABASES", "SHOW CURRENT DATABASE", "SHOW TABLES", "SHOW VIEWS", "SHOW FUNCTIONS",
	"SHOW USER FUNCTIONS", "SET", "DESCRIBE t", "SHOW CREATE TABLE t", "EXPLAIN SELECT n FROM t", "SELECT n + 1, COUNT(*) FROM t GROUP BY n",
}

// addServer adds result columns, SQL functions, settings, and connectors with their options.
func (s surface) addServer(t *testing.T, binary string) {
	t.Helper()
	if !s["command weir sql"] {
		return
	}
	server := newSite(t)
	server.serve(binary)
	defer server.stop()
	for _, statement := range metadataStatements {
		out, err := server.try("", "sql", "-o", "csv", "-e", probeTable+statement)
		if err != nil { // the statement is from a later release, or its entries are reported as missing
			t.Log(err)
			continue
		}
		rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
		if must(t, err); len(rows) == 0 {
			continue
		}
		for _, column := range rows[0] {
			s.add("column", statement+":", `"`+column+`"`)
		}
		if kind := map[string]string{"SHOW FUNCTIONS": "sql-function", "SET": "sql-setting"}[statement]; kind != "" {
			for _, row := range rows[1:] {
				s.add(kind, row[0])
			}
		}
	}
	var connectors []struct{ Name string }
	must(t, json.Unmarshal([]byte(server.weir("", "connector", "list", "-o", "json")), &connectors))
	for _, c := range connectors {
		s.addConnector(t, server.weir("", "connector", "info", c.Name, "-o", "json"))
	}
}

// addConnector adds the names of a connector, and its options with their aliases, values and defaults.
func (s surface) addConnector(t *testing.T, description string) {
	t.Helper()
	type direction struct {
		Options []struct {
			Name, Default string
			Aliases       []string
			Choices       []struct{ Name string }
		}
	}
	var c struct {
		Name         string
		Aliases      []string
		Source, Sink json.RawMessage // false if the connector lacks the direction
	}
	must(t, json.Unmarshal([]byte(description), &c))
	for _, name := range append(c.Aliases, c.Name) {
		s.add("connector", name)
	}
	for role, text := range map[string]json.RawMessage{"source": c.Source, "sink": c.Sink} {
		var d direction
		if strings.HasPrefix(string(text), "{") {
			must(t, json.Unmarshal(text, &d))
		}
		for _, o := range d.Options {
			for _, name := range append(o.Aliases, o.Name) {
				option := "connector-option " + c.Name + " " + role + " " + name
				if s.add(option); o.Default != "" {
					s.add(option, "defaults to", o.Default)
				}
				for _, choice := range o.Choices {
					s.add(option, "accepts", choice.Name)
				}
			}
		}
	}
}
