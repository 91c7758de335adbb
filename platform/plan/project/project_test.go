package project_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestASyntaxErrorCausesNoOtherErrors(t *testing.T) {
	const (
		invalid = `CREATE TABLE sales (city STRING,, cents INT) WITH ('connector' = 'datagen');
CREATE TABLE more (n INT) LIKE sales;
CREATE VIEW cities AS SELECT city FROM sales WHERE;
CREATE FUNCTION twice(x INT) RETURN INT LANGUAGE WASM AS 'm#twice';
CREATE MATERIALIZED VIEW copied AS SELECT city, twice(1) AS n FROM cities;
`
		other = "CREATE TABLE refunds (reason STRING) LIKE sales;"
	)
	p, err := project.Parse(nil, []project.File{{Path: "a.sql", Text: other}, {Path: "b.sql", Text: invalid}})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, problem := range p.Problems {
		got = append(got, fmt.Sprint(problem.File, ":", problem.Pos.Line))
	}
	if want := []string{"b.sql:1", "b.sql:3", "b.sql:4"}; !slices.Equal(got, want) {
		t.Errorf("the project has errors at %q, want %q: %v", got, want, p.Problems)
	}

	_, problems := sqlfile.Parse("b", invalid, nil)
	var lines []int
	for _, problem := range problems {
		lines = append(lines, problem.Pos.Line)
	}
	if want := []int{1, 3, 4}; !slices.Equal(lines, want) {
		t.Errorf("the script has errors in lines %v, want %v: %v", lines, want, problems)
	}
}
