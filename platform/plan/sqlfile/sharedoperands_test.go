package sqlfile_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// The expected rows were calculated by hand.
func TestNestedOperandsAreStoredOnce(t *testing.T) {
	const from = " FROM (VALUES (0), (2), (5), (CAST(NULL AS INT))) AS v (a)"
	large := "(10 / a" + strings.Repeat(" + a - a", 70) + ")" // fails for 0
	for name, c := range map[string]struct{ sql, want string }{
		"simple CASE":       {"SELECT " + nest(8, recode, "a") + from, "8|10|null|null"},
		"in a filter":       {"SELECT a" + from + " WHERE " + nest(8, recode, "a") + " > 8", "2"},
		"as a key":          {"SELECT " + nest(8, recode, "a") + ", COUNT(*)" + from + " GROUP BY " + nest(8, recode, "a"), "8, 1|10, 1|null, 2"},
		"over an aggregate": {"SELECT " + nest(5, recode, "COUNT(a)") + from, "8"},
		"NULLIF":            {"SELECT " + nest(40, "NULLIF($, 2 * #)", "a") + from, "0|null|5|null"},
		"IN":                {"SELECT " + nest(31, "($ NOT IN (TRUE, 1 < 2))", "(a > 1)") + from, "true|false|false|null"},
		"BETWEEN":           {"SELECT " + nest(11, "($ BETWEEN FALSE AND FALSE)", "(a > 1)") + from, "true|false|false|null"},
		"lazily":            {"SELECT CASE a WHEN 2, 5 THEN " + large + " ELSE -1 END" + from, "-1|5|2|-1"},
		"strings":           {"SELECT " + nest(20, "CASE $ WHEN 'x' THEN 'y' WHEN 'y' THEN 'x' WHEN '2' THEN 'x' END", "CAST(a AS STRING)") + from, `null|"y"|null|null`},
		"invalid UTF-8":     {"SELECT " + nest(2, "NULLIF($, 'x')", "CASE "+large+" WHEN 5 THEN FROM_BASE64('/w==' || LEFT('', a)) WHEN 2 THEN 'x' END") + from + " WHERE a > 0", "\"\uFFFD\"|null"},
	} {
		t.Run(name, func(t *testing.T) {
			requireRows(t, inBatchMode+c.sql, strings.Split(c.want, "|"))
			if !usesTemplate(t, c.sql) {
				t.Error("the plan has no template")
			}
		})
	}
}

func TestASubqueryAsTheOperandOfCaseRunsOnce(t *testing.T) {
	requireRows(t, inBatchMode+"WITH v (a) AS (VALUES (1), (2)) SELECT "+nest(6, recode, "(SELECT MAX(a) FROM v)")+" FROM v", []string{"8", "8"})
	// The THEN is bound for each of its conditions, and its subquery fails for a = 0.
	requireRows(t, inBatchMode+"WITH v (a) AS (VALUES (0), (1), (2)) SELECT CASE a WHEN 1, 2 THEN "+
		"CASE (SELECT MAX(x.a) FROM v x WHERE x.a = 2 / v.a) WHEN 1 THEN 10 WHEN 2 THEN 20 END END FROM v", []string{"null", "20", "10"})
}

func usesTemplate(t *testing.T, sql string) bool {
	t.Helper()
	script, problems := sqlfile.Parse("test", sql, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return slices.ContainsFunc(script.File.Operators, func(o pipelinespec.Operator) bool { return strings.Contains(string(o.Config), "TEMPLATE") })
}

func TestViewsAreValidatedEvenIfNothingReadsThem(t *testing.T) {
	for _, views := range []string{
		"CREATE VIEW v AS SELECT x FROM t; CREATE VIEW w AS SELECT * FROM v",
		"CREATE VIEW v AS SELECT x FROM t; CREATE VIEW w AS WITH v AS (SELECT 1) SELECT * FROM v",
		"CREATE VIEW v AS SELECT x FROM t; CREATE VIEW v AS SELECT a FROM t",
		"CREATE VIEW v AS SELECT x FROM t; DROP VIEW v",
	} {
		_, problems := sqlfile.Parse("test", growthTable+views+"; SELECT a FROM t", nil)
		if len(problems) != 1 || problems[0].Message != "unknown column x" {
			t.Errorf("%s: got %v", views, problems)
		}
	}
}

func TestARecursionCannotReadAnEnclosingOne(t *testing.T) {
	const outer = inBatchMode + "WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL (WITH RECURSIVE s (m) AS ($) SELECT MAX(m) + 1 FROM s HAVING MAX(m) < 6)) SELECT n FROM r"
	for _, inner := range []string{
		"SELECT n FROM r UNION SELECT m + 1 FROM s WHERE m < 3",
		"SELECT 1 UNION SELECT m + 1 FROM s JOIN r ON m = n",
	} {
		_, problems := sqlfile.Parse("test", strings.Replace(outer, "$", inner, 1), nil)
		if len(problems) != 1 || !strings.Contains(problems[0].Message, "cannot read the outer recursive table r") {
			t.Errorf("%s: got %v", inner, problems)
		}
	}
}
