package inline

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

func translate(sql string) (Script, *syntax.Error) {
	script := syntax.Parse(nil, sql)
	statements, errs := script.Statements, script.Errors
	if len(errs) > 0 {
		return Script{}, errs[0]
	}
	return Translate(statements[0].(*syntax.CreateFunction))
}

func TestTheModuleNameDependsOnlyOnTheFunction(t *testing.T) {
	module := func(sql string) string {
		s, err := translate(sql)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := manifest.Parse(s.Manifest()); err != nil {
			t.Fatal(err)
		}
		return s.Module
	}
	const function = "CREATE FUNCTION f(a ARRAY<INT>, m MAP<STRING, DECIMAL(4, 2)>) RETURNS STRING LANGUAGE PYTHON AS "
	first := module(function + "$$return 'a;'$$")
	for _, same := range []string{"\n" + function + "$body$return 'a;'$body$", function + "'return ''a;'''"} {
		if got := module(same); got != first {
			t.Errorf("%s: got module %s, want %s", same, got, first)
		}
	}
	if module(function+"$$return 'b'$$") == first {
		t.Error("two bodies have the same module")
	}
}

func TestInvalidFunctionsAreRejected(t *testing.T) {
	for sql, want := range map[string]string{
		"FUNCTION f(s STRING) RETURNS STRING LANGUAGE PYTHON AS $$return s":               "unterminated dollar-quoted string",
		"FUNCTION f(s STRING) RETURNS STRING LANGUAGE PYTHON":                             "has no body",
		"FUNCTION f(n INT) RETURNS INT LANGUAGE JAVASCRIPT AS $$ n + 1 $$":                "has no return statement",
		"FUNCTION f(n INT) RETURNS INT LANGUAGE PYTHON AS $$\ndef g(n):\n  return n\n$$":  "defines g, but never calls it",
		"FUNCTION f(n INT) RETURNS INT LANGUAGE JAVASCRIPT AS $$ (n) => { return n } $$":  "outside of nested functions",
		"FUNCTION f() RETURNS STRING LANGUAGE PYTHON AS $$return ''$$":                    "at least one argument",
		"FUNCTION f LANGUAGE PYTHON AS 'module.function'":                                 "at least one argument",
		"AGGREGATE FUNCTION f(s STRING) RETURNS STRING LANGUAGE PYTHON AS $$return s$$":   "only a scalar function",
		"FUNCTION f(`a b` STRING) RETURNS STRING LANGUAGE JAVASCRIPT AS $$return ''$$":    `invalid name "a b"`,
		"FUNCTION f(`return` STRING) RETURNS STRING LANGUAGE PYTHON AS $$return ''$$":     `invalid name "return"`,
		"FUNCTION f(s STRING, s INT) RETURNS STRING LANGUAGE JAVASCRIPT AS $$return s$$":  "duplicate argument s",
		"FUNCTION f(s ARRAY<ROW<a INT>>) RETURNS INT LANGUAGE JAVASCRIPT AS $$return 1$$": "do not support the type",
		"FUNCTION f(a ARRAY<DECIMAL(5)>) RETURNS INT LANGUAGE JAVASCRIPT AS $$return 1$$": "cannot take a DECIMAL",
	} {
		if _, err := translate("CREATE " + sql); err == nil || !strings.Contains(err.Message, want) {
			t.Errorf("%s: got %v, want %q", sql, err, want)
		}
	}
}
