package frontend

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/budget"
)

// Any input results in a pipeline or in problems whose positions are within the input.
func FuzzParse(f *testing.F) {
	cases, err := filepath.Glob("../sqlfile/testdata/cases/*/*.case")
	if err != nil || len(cases) == 0 {
		f.Fatal(cases, err)
	}
	for _, name := range cases {
		f.Add(scriptOf(f, name))
	}
	f.Add([]byte("pipeline: clicks\nsources:\n  clicks: {topic: clicks}"))
	f.Add([]byte("CREATE FUNCTION f(a ARRAY<INT>) RETURNS INT LANGUAGE PYTHON AS $b$ return a[0] $b$; SELECT f(ARRAY[1])"))
	f.Fuzz(func(t *testing.T, text []byte) {
		script := Parse(nil, text)
		script.InlineFunctions()
		_, _, _ = script.Compile(nil, nil) // must not panic
		_, _, _ = script.CompileLocal(budget.New(t.Context(), nil), true)
		file, problems := script.Pipeline()
		once, problemsOnce := parseOnce(text)
		if file == nil && len(problems) == 0 || once == nil && len(problemsOnce) == 0 {
			t.Fatalf("%q: neither a file nor a problem", text)
		}
		for _, p := range problems {
			if lines := strings.Count(string(text), "\n") + 1; p.Message == "" || p.Pos.Line < 0 || p.Pos.Line > lines+1 {
				t.Fatalf("%q: the problem %+v of %d lines", text, p, lines)
			}
		}
	})
}

// scriptOf returns the query of a sqlfile test case, preceded by the tables that it reads.
func scriptOf(f testing.TB, name string) (script []byte) {
	f.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		f.Fatal(err)
	}
	head, query, _ := strings.Cut(string(text), "\n== sql\n")
	query, _, _ = strings.Cut(query, "\n== ")
	if _, tables, ok := strings.Cut(head, "\ntables: "); ok {
		tables, _, _ = strings.Cut(tables, "\n")
		for table := range strings.SplitSeq(tables, ", ") {
			create, err := os.ReadFile(filepath.Join(filepath.Dir(name), "..", "tables", table+".sql"))
			if err != nil {
				f.Fatal(err)
			}
			script = append(script, create...)
		}
	}
	return append(script, query...)
}
