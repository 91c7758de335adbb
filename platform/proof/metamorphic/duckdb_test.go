package metamorphic

import (
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

var duckDBPython = flag.String("duckdb", "", "a Python interpreter with the package duckdb")

// notComparable matches the errors for which Flink defines a result: integers wrap around, and a failing row is skipped.
var notComparable = regexp.MustCompile(`Overflow in|out of range for the destination type|division by zero|Could not convert string`)

func TestModelAgainstDuckDB(t *testing.T) {
	if *duckDBPython == "" {
		t.Skip("run go tool task test:model")
	}
	cmd := exec.CommandContext(t.Context(), *duckDBPython, "testdata/duckdb_server.py")
	cmd.Stderr = t.Output()
	stdin, _ := cmd.StdinPipe()
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer stdin.Close()
	scripts, responses := json.NewEncoder(stdin), json.NewDecoder(stdout)
	reached := search(t, scenario.Reference, 1000, 1, func(_ *testing.T, c *scenario.Case, reached func(string)) *failure {
		ev := c.Evaluator(scenario.Start.Add(3*scenario.Tick), functions())
		for _, q := range c.Queries {
			var response struct {
				Rows  []string
				Error string
			}
			sql := duckDBScript(ev, q.Relation)
			if err := scripts.Encode(sql); err != nil || responses.Decode(&response) != nil {
				return failf("DuckDB has exited", "%v", err)
			}
			switch _, query, _ := strings.Cut(sql, "-- query\n"); {
			case notComparable.MatchString(response.Error):
			case response.Error != "":
				return failf(fmt.Sprintf("%.30s", response.Error), "%s\n%s", response.Error, query)
			case len(response.Rows) > 0:
				return failf("wrong rows", "%s\n%s", strings.Join(response.Rows, "\n"), query)
			default:
				reached("compared")
			}
		}
		return nil
	})
	if t.Logf("compared %d of %d results", reached["compared"], reached["result"]); reached["compared"]*2 < reached["result"] {
		t.Error("DuckDB computed fewer than half of the results")
	}
}

// duckDBScript returns statements whose last result is the rows in which DuckDB and the model differ.
func duckDBScript(ev *model.Evaluator, r *model.Relation) string {
	var script strings.Builder
	create := func(name string, types []model.Type, rows []model.Row) {
		var columns, values []string
		for i, t := range types {
			columns = append(columns, fmt.Sprintf("c%d %s", i, model.DuckDB.TypeName(t)))
		}
		for _, row := range rows {
			var items []string
			for i, v := range row {
				items = append(items, model.DuckDB.Literal(types[i], v))
			}
			values = append(values, "("+strings.Join(items, ", ")+")")
		}
		if fmt.Fprintf(&script, "CREATE TEMP TABLE %s (%s);\n", name, strings.Join(columns, ", ")); len(rows) > 0 {
			fmt.Fprintf(&script, "INSERT INTO %s VALUES %s;\n", name, strings.Join(values, ", "))
		}
	}
	created := map[int]bool{}
	p := &model.Printer{Dialect: model.DuckDB, Sentinels: func(int) bool { return false }, TableName: func(i int) string {
		name, table := fmt.Sprintf("t%d", i), &ev.Tables[i]
		if created[i] {
			return name
		}
		created[i] = true
		if create(name, table.Types, ev.Rows(&model.Relation{Op: model.Scan, Table: i})); table.Form == model.Versioned {
			var versions []model.Row
			for _, e := range ev.Events {
				if e.Table == i && !e.Bad {
					versions = append(versions, e.Row)
				}
			}
			create(name+"_log", table.Types, versions)
			fmt.Fprintf(&script, "CREATE TEMP TABLE %s_versions AS SELECT *, c1 AS valid_from, LEAD(c1, 1, 'infinity') "+
				"OVER (PARTITION BY c0 ORDER BY c1, rowid) AS valid_until FROM %[1]s_log;\n", name)
		}
		return name
	}}
	query := strings.ReplaceAll(p.Query(r), "NOW()", model.DuckDB.Literal(model.Of(model.Timestamp), ev.Now))
	create("model", r.Types, ev.Rows(r))
	var canonical []string
	for i, t := range r.Types {
		column := fmt.Sprintf("c%d", i)
		switch {
		case t.Opaque && t.Is(model.Double):
			column = "ROUND(" + column + " + 0.00000123, 4)" // no simple fraction is then halfway between two results
		case t.Is(model.Multiset):
			column = "list_sort(map_entries(" + column + "))"
		}
		canonical = append(canonical, column)
	}
	rows := "SELECT " + strings.Join(canonical, ", ") + " FROM "
	return fmt.Sprintf("%s-- query\nCREATE TEMP TABLE result AS %s;\n"+
		"SELECT 'only in DuckDB: ' || d::VARCHAR FROM (%[3]sresult EXCEPT ALL %[3]smodel) AS d UNION ALL "+
		"SELECT 'only in the model: ' || d::VARCHAR FROM (%[3]smodel EXCEPT ALL %[3]sresult) AS d LIMIT 10", &script, query, rows)
}
