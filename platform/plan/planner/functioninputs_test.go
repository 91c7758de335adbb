package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// queried plans a query over the function sums.
func queried(t *testing.T, function, from string) (*Plan, []pipelinespec.Problem) {
	t.Helper()
	script, problems := sqlfile.Parse("p", fmt.Sprintf(`CREATE TABLE events (k STRING, v INT, f DOUBLE) WITH ('connector' = 'topic', 'topic' = 'rows', 'format' = 'json');
CREATE TABLE out (k STRING, total BIGINT) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'json');
CREATE FUNCTION sums %s;
INSERT INTO out SELECT k, total FROM %s`, function, from), nil)
	if len(problems) > 0 {
		return nil, problems
	}
	return Make(script.File, world(t, ""))
}

const returns = "RETURNS TABLE (k STRING, total BIGINT) LANGUAGE WASM AS 'm.wasm#sums'"

func TestAQueryCallsATableUDF(t *testing.T) {
	for _, from := range []string{"sums(TABLE events)", "TABLE(sums(`in` => TABLE events))"} {
		p, problems := queried(t, returns, from)
		if len(problems) > 0 {
			t.Fatal(from, problems)
		}
		found := ""
		for _, s := range p.Graph.Stages {
			for _, o := range s.Operators {
				if strings.HasPrefix(o.ID, "function_") {
					found = fmt.Sprint(o.Kind, " by ", o.Key, " of ", o.Inputs)
				}
			}
		}
		if want := "udf by [[k]] of [k:utf8,v:int64,f:float64?]"; found != want { // v is nullable in the table, so such rows are rejected first
			t.Errorf("%s: %q, want %q", from, found, want)
		}
	}
}

func TestTableUDFMismatchesAreReported(t *testing.T) {
	for _, c := range []struct{ function, from, message string }{
		{strings.Replace(returns, "BIGINT", "INT", 1), "sums(TABLE events)", "line 3, column 75: function sums returns column total as BIGINT NOT NULL, but RETURNS declares INT"},
		{strings.Replace(returns, "total", "sum", 1), "sums(TABLE events)", "unknown column total"},
		{strings.Replace(returns, "k STRING", "K STRING", 1), "(SELECT K AS k, total FROM sums(TABLE events))", "function sums does not return a column named K"},
		{strings.Replace(returns, "#sums", "#sum", 1), "sums(TABLE events)", `module m has no function "sum"; did you mean "sums"`},
		{strings.Replace(returns, "#sums", "", 1), "sums(TABLE events)", "add AS 'module.wasm#function'"},
		{strings.Replace(returns, "WASM", "JAVA", 1), "sums(TABLE events)", "function language JAVA is not supported"},
		{"RETURNS INT LANGUAGE WASM AS 'm#sums'", "sums(TABLE events)", "sums is a scalar function, not a table function; call the function in an expression"},
		{returns, "sums(TABLE (SELECT k, COUNT(*) AS v FROM events GROUP BY k))", "this input contains retractions"},
		{returns, "sums(TABLE events PARTITION BY k)", "declares its own partitioning key"},
		{returns, "sums(5)", "the arguments of sums must be tables"},
		{returns, "sum(TABLE events)", `unknown function SUM: expected a table function; did you mean "SUMS"`},
		{returns, "sums(TABLE (SELECT k FROM events))", "requires column v of type BIGINT NOT NULL"},
	} {
		_, problems := queried(t, c.function, c.from)
		var got []string
		for _, p := range problems {
			got = append(got, p.Error())
		}
		if !strings.Contains(strings.Join(got, "\n"), c.message) {
			t.Errorf("%s FROM %s:\n%s\nwant %s", c.function, c.from, strings.Join(got, "\n"), c.message)
		}
	}
}

// asked plans a query over the function fee.
func asked(t *testing.T, function, query string) (*Plan, string) {
	t.Helper()
	script, problems := sqlfile.Parse("p", fmt.Sprintf(`CREATE TABLE sales (k STRING, v INT, d DECIMAL(10, 2)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE out (v DECIMAL(10, 2)) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'changelog-json');
CREATE %s;
CREATE TABLE priced (k STRING, v INT, d DECIMAL(10, 2), cost AS fee(d, k, v)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE timed (k STRING, v INT, at TIMESTAMP(3), WATERMARK FOR at AS at) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
INSERT INTO out %s`, function, query), nil)
	var p *Plan
	if len(problems) == 0 {
		p, problems = Make(script.File, world(t, ""))
	}
	var texts []string
	for _, problem := range problems {
		texts = append(texts, problem.Error())
	}
	return p, strings.Join(texts, "\n")
}

const feeOf = "FUNCTION fee(amount DECIMAL(10, 2), land STRING, n INT) RETURNS DECIMAL(10, 2) LANGUAGE WASM AS 'm.wasm#fee'"

func TestExpressionsCallAScalarUDF(t *testing.T) {
	for _, query := range []string{
		"SELECT fee(d, k, v) FROM sales WHERE fee(d, k, v) > 1",
		"SELECT SUM(fee(d, k, v)) FROM sales GROUP BY k HAVING SUM(fee(d, k, v)) > 1",
		"SELECT a.d FROM sales a JOIN sales b ON a.k = b.k AND fee(a.d, b.k, 1) > 1",
		"SELECT a.d FROM sales a JOIN sales b ON a.d = fee(b.d, b.k, 1)",
		"SELECT cost FROM priced",
		"SELECT d FROM (SELECT d, ROW_NUMBER() OVER (PARTITION BY k ORDER BY fee(d, k, v) DESC) AS place FROM sales) WHERE place < 3",
	} {
		p, problems := asked(t, feeOf, query)
		if problems != "" {
			t.Errorf("%s: %s", query, problems)
			continue
		}
		calling := 0
		for _, s := range p.Graph.Stages {
			for _, o := range s.Operators {
				if o.Kind != "udf.calc" {
					continue
				}
				calling++
				if !strings.Contains(string(o.Config), `"functions":{"m.wasm#fee":{"module":"sha256:0000`) {
					t.Errorf("%s: the configuration is %s", query, o.Config)
				}
			}
		}
		if calling != 1 || len(p.Modules) != 1 {
			t.Errorf("%s: %d operators call the function, the plan has %d modules", query, calling, len(p.Modules))
		}
	}
}

// A non-deterministic function is called once per row of an updating stream.
func TestNonDeterministicResultsOfUpdatingRowsAreStored(t *testing.T) {
	const query = "SELECT fee(s, k, 1) FROM (SELECT k, SUM(d) AS s FROM sales GROUP BY k)"
	for function, want := range map[string]bool{feeOf: false, strings.Replace(feeOf, "LANGUAGE", "NOT DETERMINISTIC LANGUAGE", 1): true} {
		p, problems := asked(t, function, query)
		if problems != "" {
			t.Fatal(problems)
		}
		remembered := false
		for _, s := range p.Graph.Stages {
			for _, o := range s.Operators {
				remembered = remembered || strings.HasPrefix(o.ID, "remembered.")
			}
		}
		if remembered != want {
			t.Errorf("%s: remembered %t, want %t", function, remembered, want)
		}
	}
}

func TestAnAggregateUDFIsUsableLikeABuiltIn(t *testing.T) {
	const mean = "AGGREGATE FUNCTION mean(x DOUBLE, weight INT) RETURNS DOUBLE LANGUAGE WASM AS 'm.wasm#mean'"
	for _, query := range []string{
		"SELECT CAST(mean(v, v) AS DECIMAL(10, 2)) FROM sales GROUP BY k HAVING mean(v, 1) > 2",
		"SELECT CAST(mean(v, 1) FILTER (WHERE v > 1) + MAX(v) AS DECIMAL(10, 2)) FROM sales",
		"SELECT CAST(mean(v, v) OVER (PARTITION BY k ORDER BY at) AS DECIMAL(10, 2)) FROM timed",
	} {
		if _, problems := asked(t, mean, query); problems != "" {
			t.Errorf("%s: %s", query, problems)
		}
	}
}

func TestScalarUDFMismatchesAreReported(t *testing.T) {
	const query = "SELECT fee(d, k, v) FROM sales"
	const hint = "use CREATE FUNCTION fee(`amount` DECIMAL(38, 9), `land` STRING, `n` BIGINT) RETURNS DECIMAL(38, 9)"
	for _, c := range []struct{ function, query, message string }{
		{strings.Replace(feeOf, "land STRING", "land INT", 1), strings.Replace(query, "k", "v", 1), "function fee expects type STRING for argument 2, but the declaration specifies INT; " + hint},
		{strings.Replace(feeOf, ", n INT", "", 1), strings.Replace(query, ", v", "", 1), "function fee takes 3 argument(s), but is declared with 2; " + hint},
		{strings.Replace(feeOf, "RETURNS DECIMAL(10, 2)", "RETURNS STRING", 1), "SELECT CAST(fee(d, k, v) AS DECIMAL(10, 2)) FROM sales", "function fee returns DECIMAL(38, 9), but is declared to return STRING"},
		{strings.Replace(feeOf, "#fee", "#sums", 1), query, "function sums is not a scalar function: the function is keyed"},
		{strings.Replace(feeOf, "RETURNS DECIMAL(10, 2)", "", 1), query, "function fee has no RETURNS clause"},
		{"FUNCTION fee AS 'absent.py#fee'", query, "module absent.py has not been pushed"},
		{strings.Replace(feeOf, "amount DECIMAL(10, 2)", "amount DECIMAL(20, 10)", 1), query, "function fee expects type DECIMAL(38, 9) for argument 1"},
		{"AGGREGATE FUNCTION mean(x DOUBLE, w INT) RETURNS DOUBLE LANGUAGE WASM AS 'm.wasm#mean'", "SELECT CAST(mean(v, d) AS DECIMAL(10, 2)) FROM sales", "argument 2 of mean has type DECIMAL(10, 2), expected INT"},
		{feeOf, "SELECT fee(d, k) FROM sales", "fee takes 3 arguments, got 2"},
		{feeOf, "SELECT fee(d, v, v) FROM sales", "argument 2 of the function has type INT, expected STRING; add a CAST"},
		{feeOf, "SELECT a.d FROM sales a LEFT JOIN sales b ON a.k = b.k AND fee(a.d, b.k, 1) > 1", "call it in a subquery"},
		{"AGGREGATE FUNCTION mean(x STRING, w INT) RETURNS DOUBLE LANGUAGE WASM AS 'm.wasm#mean'", "SELECT CAST(mean(k, v) AS DECIMAL(10, 2)) FROM sales", "use CREATE AGGREGATE FUNCTION mean(`x` DOUBLE, `w` INT) RETURNS DOUBLE"},
		{"AGGREGATE " + feeOf, "SELECT fee(d, k) FROM sales", "fee takes 3 arguments, got 2"},
		{"AGGREGATE " + feeOf, "SELECT fee(d, k, v) FROM sales", "function fee takes 3 argument(s), but is declared with 1"},
		{"AGGREGATE FUNCTION f RETURNS INT LANGUAGE WASM AS 'm#fee'", query, "an aggregate function must take arguments and return a scalar value"},
	} {
		_, problems := asked(t, c.function, c.query)
		if !strings.Contains(problems, c.message) {
			t.Errorf("%s, %s:\n%s\nwant %s", c.function, c.query, problems, c.message)
		}
	}
}
