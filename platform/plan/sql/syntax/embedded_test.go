package syntax

import (
	"strings"
	"testing"
)

// A translation is at most one statement, and contains the client's query unchanged.
func FuzzTranslate(f *testing.F) {
	for _, seed := range []string{
		`create or replace materialized view "a;b" cascade as select '$$', $q$;$q$ as a$`,
		`create table t ("x""y" numeric(3, 1)[] not null, value timestamp with time zone) with ('a' = E'\';')`,
		`create pipeline p as insert into t (a) select 1 from u -- ;`,
		`create persistent function f(x float) returns text language python as $$;$$`,
		`create index if not exists "i" on public.v using btree (a desc nulls last, "b")`,
		`drop materialized view if exists v cascade`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		sources, _ := PostgreSQL.Split(input)
		for _, s := range sources {
			out, err := s.Translate()
			if err != nil {
				continue
			}
			if !strings.HasPrefix(s.Text[out.Origin:], out.Text[out.Query.From:out.Query.To]) {
				t.Errorf("the query of %q is not in %q", s.Text, out.Text)
			}
			if script := Parse(nil, out.Text); out.Origin > 0 && len(script.Errors) == 0 && len(script.Statements) != 1 {
				t.Errorf("%q has %d statements", out.Text, len(script.Statements))
			}
		}
	})
}

func TestScansRespectsTheScopeOfWithTables(t *testing.T) {
	for sql, want := range map[string]string{
		"WITH a AS (TABLE b) TABLE a":                           "b",
		"WITH a AS (TABLE a) TABLE a":                           "a",
		"WITH RECURSIVE a AS (TABLE b UNION TABLE a) TABLE a":   "b",
		"SELECT * FROM (WITH a AS (TABLE b) TABLE a), a":        "a b",
		`INSERT INTO t POSTGRESQL $$ select x::int from "A" $$`: "A",
	} {
		script := Parse(nil, sql)
		statements, errs := script.Statements, script.Errors
		if len(errs) > 0 {
			t.Fatal(sql, errs)
		}
		if got := strings.Join(Scans(statements[0]), " "); got != want {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
}
