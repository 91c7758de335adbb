package expressions

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/expr"
)

// expression is an entry of testdata/expressions.txt, which describes its fields.
type expression struct {
	sql, postgres, postgresIf, flinkIf string
	notInPostgres, notInFlink          string // the reasons
	approximate                        bool
}

var alternatives = regexp.MustCompile(`«([^»]*)»`)

// expand returns a copy of an entry for each of the alternatives in its first line. § repeats the first alternative.
func expand(entry string) (entries []string) {
	match := alternatives.FindStringSubmatch(entry)
	if match == nil {
		return []string{entry}
	}
	for alternative := range strings.SplitSeq(match[1], ";") {
		entries = append(entries, expand(strings.NewReplacer(match[0], alternative, "§", alternative).Replace(entry))...)
	}
	return entries
}

func readExpressions(t *testing.T) (all []expression) {
	data, err := os.ReadFile("testdata/expressions.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(strings.ReplaceAll(string(data), "\n    ", "\t"), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		for _, entry := range expand(line) {
			parts := strings.Split(entry, "\t")
			e := expression{sql: parts[0], postgres: parts[0], postgresIf: "TRUE", flinkIf: "TRUE"}
			fields := map[string]*string{"postgres": &e.postgres, "postgres if": &e.postgresIf, "flink if": &e.flinkIf, "no postgres": &e.notInPostgres, "no flink": &e.notInFlink}
			for _, part := range parts[1:] {
				part, _, _ = strings.Cut(part, " -- ")
				if name, value, _ := strings.Cut(part, ": "); fields[name] != nil {
					*fields[name] = value
				} else if e.approximate = true; part != "approximate" {
					t.Fatalf("%s: invalid field %q", e.sql, part)
				}
			}
			all = append(all, e)
		}
	}
	return all
}

func TestEveryFunctionHasAnExpression(t *testing.T) {
	var used []string
	for _, e := range readExpressions(t) {
		used = append(used, words(e.sql)...)
	}
	for _, f := range expr.Functions() {
		if !f.Impure && !slices.Contains(used, f.Name) {
			t.Errorf("testdata/expressions.txt does not use %s", f.Name)
		}
	}
}
