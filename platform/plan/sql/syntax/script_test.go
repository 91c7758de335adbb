package syntax

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// scriptContents returns everything that callers can observe of a script.
func scriptContents(s *Script) []any {
	return []any{s.Text, s.Statements, s.Errors, s.OptionLists(), s.CheckQualifiers(Namespaces{}), s.allTokens}
}

// parsesOf returns the texts that a function parses.
func parsesOf(f func()) (texts []string) {
	defer ObserveParses(func(text string) { texts = append(texts, text) })()
	f()
	return texts
}

const (
	catalogScript   = "CREATE CATALOG c WITH ('type' = 'postgres'); SELECT * FROM c.a"
	aggregateScript = "CREATE AGGREGATE FUNCTION f(x INT) RETURNS INT AS 'm#f'; SELECT f(a) FROM t"
)

var editCases = []struct {
	text, appended string
	reuses         bool
}{
	{"SELECT 1 -- one", "\n;\nCREATE TABLE t (a INT) WITH ('k' = 'v');", true},
	{"SELECT 1", "; SELECT 2", true},
	{"SELECT 1 -- one", "; SELECT 2", true},
	{"SELECT 1", "\n-- a comment\n", true},
	{"", "\n;SELECT 1", true},
	{"DESCRIBE job", "\n;SELECT 1", true},
	{"SELECT 1", "\n;SELECT FROM; SELECT 2", true},
	{"SELECT * FROM a.t", "\n;SELECT * FROM b.t", true},
	{"DECLARE FUNCTION g AS 'm#g'; SELECT f(1)", "\n;VALUES 1; DECLARE FUNCTION f AS 'm#f'", true},
	{catalogScript, "\n;SELECT * FROM c.b, c.a", true},
	{aggregateScript, "\n;SELECT f(b) FROM u; CREATE AGGREGATE FUNCTION g(x INT) RETURNS INT AS 'm#g'", true},
	{"CREATE DATABASE d; USE d; TABLE t", "\n;TABLE u; USE default_database; TABLE v; DROP DATABASE d", true},

	{"SELECT 1", "0", false},
	{"SELECT 1", "\n+ 2", false},
	{"SELECT FROM", "\n;SELECT 1", false},
	{"UNKNOWN 'a", "\n;SELECT 'b'", false},
	{"UNKNOWN /* a;", "\n;SELECT 1 /* b */", false},
	{"UNKNOWN /*+ a", "\n;SELECT 1 */ 2", false},
	{"SELECT f(a) FROM t", "\n;DECLARE AGGREGATE FUNCTION f(x INT) RETURNS INT AS 'm#f'", false},
	{"SELECT * FROM c.a", "\n;DECLARE CATALOG c WITH ('type' = 'postgres')", false},
	{"EXPLAIN " + catalogScript, "\n;SELECT * FROM c.b", false},
}

// checkEdit requires that an edit equals the parse of its text, and leaves the original as it was.
func checkEdit(t *testing.T, original, edited *Script) {
	t.Helper()
	for _, s := range []*Script{original, edited} {
		if got, want := scriptContents(s), scriptContents(Parse(nil, s.Text)); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", s.Text, got, want)
		}
	}
}

func TestOnlyAppendedStatementsAreParsed(t *testing.T) {
	for _, c := range editCases {
		var edited *Script
		original, text := Parse(nil, c.text), c.text+c.appended
		parsed := parsesOf(func() { edited = original.Edited(text) })
		if len(parsed) != 1 || (parsed[0] != text) != c.reuses {
			t.Errorf("%q: parsed %q", text, parsed)
		}
		checkEdit(t, original, edited)
		if again := original.Edited(text); !reflect.DeepEqual(again.state, edited.state) {
			t.Errorf("%q: the first edit has changed the state of the original", text)
		}
	}
}

func TestAnEditOfAppendedStatementsKeepsTheOthers(t *testing.T) {
	var edited *Script
	appended := Parse(nil, "TABLE t").Edited("TABLE t\n;CREATE TABLE t WITH ('k' = 'v')")
	parsed := parsesOf(func() { edited = appended.Edited("TABLE t\n;CREATE TABLE t (a INT) WITH ('k' = 'v')") })
	if want := []string{";CREATE TABLE t (a INT) WITH ('k' = 'v')"}; !slices.Equal(parsed, want) {
		t.Errorf("parsed %q, want %q", parsed, want)
	}
	checkEdit(t, appended, edited)
}

func TestAnExcerptKeepsItsPositionsButNotItsContext(t *testing.T) {
	const view = "CREATE PERSISTENT VIEW v AS TABLE c.b"
	script := Parse(nil, catalogScript+"; "+view+"; SELECT 1")
	at := script.Statements[2].At()
	excerpt := script.Excerpt(at)
	if v, ok := excerpt.Statements[0].(*CreateView); !ok || len(excerpt.Statements) != 1 || v.At() != at || !slices.Equal(Reads(v), []string{"b"}) {
		t.Errorf("got %+v", excerpt.Statements)
	}
	declared := excerpt.Edited(excerpt.Text + "\n;DECLARE CATALOG c WITH ('type' = 'postgres')")
	if v, ok := declared.Statements[1].(*CreateView); !ok || len(declared.Statements) != 2 || v.At() != at || !slices.Equal(Reads(v), []string{"c-b"}) {
		t.Errorf("with a catalog: got %+v", declared.Statements)
	}
}

func TestAStatementInPostgreSQLsDialectIsNeverParsedAsFlink(t *testing.T) {
	parsed, err := parseOne(t, PostgreSQL, "SELECT \"a\"\nFROM t -- it's")
	if err != nil {
		t.Fatal(err)
	}
	for preamble, index := range map[string]int{"": 1, "SET 'a' = 'b'; ": 2} {
		script := parsed.Script(preamble)
		script = script.Edited(script.Text + "\n;CREATE TABLE t (a INT);\n")
		script = script.Edited(script.Text + "\n;DECLARE CATALOG c WITH ('type' = 'postgres')")
		if len(script.Errors) > 0 || len(script.Statements) != index+2 || script.Statements[index] != parsed.Statement || !strings.HasPrefix(script.Text, parsed.Source) {
			t.Errorf("%q: got %+v, %v", preamble, script.Statements, script.Errors)
		}
	}
}

func FuzzEdited(f *testing.F) {
	for _, c := range editCases {
		f.Add(c.text, c.appended)
	}
	f.Fuzz(func(t *testing.T, text, appended string) {
		if strings.Contains(strings.ToUpper(text), embeddingKeyword) {
			return // an embedded query refers to the state of the parser that has read it
		}
		original := Parse(nil, text)
		checkEdit(t, original, original.Edited(text+appended))
	})
}
