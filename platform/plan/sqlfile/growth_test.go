package sqlfile_test

import (
	"context"
	"errors"
	"flag"
	"regexp"
	"runtime"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var hundredfold = flag.Bool("hundredfold", false, "also grow each dimension of a script a hundredfold")

const (
	// maxGrowth is how much more work ten times the script can take. A quadratic algorithm takes 100 times as much.
	maxGrowth = 25
	// maxRefusalBytes is how much planning can allocate, including garbage, before it rejects a script.
	maxRefusalBytes = 1 << 30
)

// quadratic contains the dimensions in which each step lists the columns of all steps before it, or optimizes them again. They end
// at a limit of a few hundred joins, operators or levels.
var quadratic = map[string]bool{
	"joins": true, "interval joins": true, "outer joins": true, "joins by commas": true, "scalar subqueries": true,
	"nested IN subqueries": true, "nested scalar subqueries": true,
}

var namesLimit = regexp.MustCompile(`limit (of|is) \d+|more than \d+`)

// planningCost is the work for one script. Steps are what the meter counts. The allocations also cover code without a meter.
type planningCost struct {
	steps, bytes int64
	problems     []pipelinespec.Problem
	outOfMemory  bool
}

func measurePlanning(t *testing.T, sql string) (cost planningCost) {
	t.Helper()
	var before, after runtime.MemStats
	meter := budget.New(t.Context(), memory.NewRoot(memory.Budget(1<<30)))
	runtime.ReadMemStats(&before)
	script, problems, err := sqlfile.Compile(meter, sqlfile.Request{Name: "test", SQL: syntax.Parse(nil, sql)})
	if _, cost.outOfMemory = errors.AsType[*memory.LimitError](err); cost.outOfMemory {
		problems = []pipelinespec.Problem{{Message: err.Error()}}
	} else if err != nil {
		t.Fatal(err)
	}
	if len(problems) == 0 {
		_, problems = planner.Make(script.File, revised{})
	}
	runtime.ReadMemStats(&after)
	return planningCost{meter.Steps(), int64(after.TotalAlloc - before.TotalAlloc), problems, cost.outOfMemory}
}

// requireBounded checks a script that is ten times as large as the one with the cost small.
func requireBounded(t *testing.T, d dimension, n int, small planningCost) planningCost {
	t.Helper()
	large := measurePlanning(t, d.script(n))
	t.Logf("size %d: %d steps, %d KiB (%.1f and %.1f times as much) %.150v", n, large.steps, large.bytes>>10,
		float64(large.steps)/float64(small.steps), float64(large.bytes)/float64(small.bytes), large.problems)
	if len(large.problems) == 0 {
		growth := int64(maxGrowth)
		if quadratic[d.name] {
			growth = 100
		}
		if large.steps > growth*small.steps || large.bytes > growth*small.bytes {
			t.Errorf("planning size %d takes more than %d times the work of size %d", n, growth, n/10)
		}
		return large
	}
	if p := large.problems[0]; !namesLimit.MatchString(p.Message) || p.Hint == "" {
		t.Errorf("size %d is rejected without a limit and a hint: %.300v", n, p)
	}
	if large.bytes > maxRefusalBytes {
		t.Errorf("size %d is rejected only after %d MiB were allocated", n, large.bytes>>20)
	}
	return large
}

// This test must not run in parallel with others, because it measures the allocations of the process.
func TestPlanningGrowsLinearlyOrIsRejectedAtALimit(t *testing.T) {
	for _, d := range slices.Concat(expressionDimensions(), relationDimensions()) {
		t.Run(d.name, func(t *testing.T) {
			cost := measurePlanning(t, d.script(d.size))
			if len(cost.problems) > 0 {
				t.Fatalf("size %d is rejected: %v", d.size, cost.problems)
			}
			if cost = requireBounded(t, d, 10*d.size, cost); *hundredfold && len(cost.problems) == 0 {
				requireBounded(t, d, 100*d.size, cost)
			}
		})
	}
}

func TestLimitsOfPlanning(t *testing.T) {
	for want, sql := range map[string]string{
		"an expression exceeds the limit of 10000 operations": "SELECT " + series(10_002, "a", "+") + " FROM t",
		"bytes, but the limit is 262144":                      "SELECT a" + series(4900, " IS NULL", "") + " FROM t",
		"nesting limit":                                       "SELECT a" + series(6000, " IS NULL", "") + " FROM t",
		"limit of 100000 consecutive operators":               "SELECT " + series(100_001, "a", "+") + " FROM t",
		"limit of 4000000 tokens":                             "SELECT " + nest(30, "($ BETWEEN b AND b)", "a") + " FROM t",
		"limit of 100000000 steps":                            "SELECT REGEXP(REPEAT('a', 60000), REPEAT('[ab]{1000}', 30) || 'c') FROM t",
		"limit of 100000 values":                              "SELECT a IN (" + series(100_002, "#", ",") + ") FROM t",
		"values that are not constants":                       "SELECT a IN (" + series(10_003, "b + #", ",") + ") FROM t",
		"limit of 512 joins":                                  "SELECT 1 FROM " + series(1002, "t x#", ", "),
		"the rows of VALUES take":                             "VALUES " + series(3000, "(#, 'x')", ", "),
		"limit of 256 stages":                                 series(300, "SELECT a FROM t", " UNION ALL "),
		"limit of 10000 columns":                              nest(30, "SELECT *, * FROM ($)", "TABLE t"),
		"limit of 10000000 relational operations":             "SELECT " + series(30, "a IN (SELECT # + b FROM t)", ", ") + " FROM t",
	} {
		_, problems := sqlfile.Parse("test", growthTable+sql, nil)
		if len(problems) != 1 || !regexp.MustCompile(want).MatchString(problems[0].Message) || problems[0].Hint == "" || problems[0].Pos.Line != 2 {
			t.Errorf("got %.300v, want a problem in line 2 with a hint and %q", problems, want)
		}
	}
}

func TestTooManyColumnsInValuesAreRejected(t *testing.T) {
	if _, problems := sqlfile.Parse("test", "VALUES ("+series(2000, "#", ", ")+")", nil); len(problems) == 0 || !namesLimit.MatchString(problems[0].Message) {
		t.Errorf("got %v, want a problem that names the limit", problems)
	}
}

// The large parts of these scripts do not reach the job graph.
func TestLimitsDoNotApplyToWhatTheOptimizerRemoves(t *testing.T) {
	for name, sql := range map[string]string{
		"an unused column": "SELECT COUNT(*) FROM (SELECT " + nest(4, recode, "a") + " FROM t)",
		"constants":        "SELECT " + series(20_000, "1", "+") + " FROM t",
		"an unused view":   "CREATE VIEW v AS " + series(300, "SELECT a FROM t", " UNION ALL ") + "; SELECT a FROM t",
	} {
		if cost := measurePlanning(t, growthTable+sql); len(cost.problems) > 0 {
			t.Errorf("%s: %v", name, cost.problems)
		}
	}
}

// cancelingTopics cancels planning when it looks up a table for the nth time.
type cancelingTopics struct {
	sqlfile.Topics
	lookups, n int
	cancel     func()
}

func (c *cancelingTopics) Columns(string) ([]query.Field, bool, error) {
	if c.lookups++; c.lookups == c.n {
		c.cancel()
	}
	return []query.Field{{Name: "a", Type: sqltype.Of(sqltype.Int)}}, true, nil
}

func TestPlanningStopsWhenItsContextIsDone(t *testing.T) {
	left := errors.New("the client has left")
	for _, n := range []int{1, 50, 100} {
		ctx, cancel := context.WithCancelCause(t.Context())
		catalog := &cancelingTopics{n: n, cancel: func() { cancel(left) }}
		_, problems, err := sqlfile.Compile(budget.New(ctx, nil), sqlfile.Request{SQL: syntax.Parse(nil, series(100, "SELECT a FROM t#", " UNION ALL ")), Topics: catalog})
		if !errors.Is(err, left) || len(problems) > 0 || catalog.lookups != n {
			t.Errorf("canceled at table %d: got %v and %v after %d tables", n, err, problems, catalog.lookups)
		}
	}
}

func TestPlanningIsChargedToTheMemoryBudget(t *testing.T) {
	const limit = 8 << 20
	compile := func(columns int) error {
		sql := growthTable + nest(50, "SELECT * FROM ($)", "SELECT "+series(columns, "a AS c#", ", ")+" FROM t")
		_, _, err := sqlfile.Compile(budget.New(t.Context(), memory.NewRoot(limit)), sqlfile.Request{SQL: syntax.Parse(nil, sql)})
		return err
	}
	if err := compile(50); err != nil {
		t.Errorf("50 columns: %v", err)
	}
	if _, ok := errors.AsType[*memory.LimitError](compile(1000)); !ok {
		t.Errorf("50 layers of 1000 columns were planned within %d bytes", limit)
	}
}
