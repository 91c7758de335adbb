package frontend_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
)

func TestWhichStatementsArePersistent(t *testing.T) {
	for _, c := range []struct {
		sql               string
		inScript, inShell bool
	}{
		{"CREATE MATERIALIZED VIEW v AS TABLE t", true, false},
		{"CREATE PERSISTENT MATERIALIZED VIEW v AS TABLE t", true, true},
		{"CREATE MATERIALIZED VIEW v AS TABLE t; TABLE v", false, false},
		{"CREATE FUNCTION persistent AS 'm#f'", true, false},
		{"CREATE TEMPORARY FUNCTION f AS 'm#f'", false, false},
		{"DROP FUNCTION IF EXISTS f", true, false},
		{"DROP PERSISTENT FUNCTION f", true, true},
		{"DROP MATERIALIZED VIEW v", true, true},
		{"SET 'a' = 'b'; CREATE TABLE t (a INT)", false, false},
		{"SET 'a' = 'b'; INSERT INTO t TABLE u", true, true},
		{"CREATE TABLE t (a INT); INSERT INTO t VALUES (1)", false, false},
		{"EXPLAIN INSERT INTO t TABLE u", false, false},
	} {
		script := frontend.ParseSQL(nil, c.sql)
		if inScript, inShell := script.Definitions() != nil, script.DefinesInSession(frontend.ParseSQL(nil, "")); inScript != c.inScript || inShell != c.inShell {
			t.Errorf("%s: persistent in a script: %t, in the shell: %t", c.sql, inScript, inShell)
		}
	}
}
