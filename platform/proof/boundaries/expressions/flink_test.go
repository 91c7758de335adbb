package expressions

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	withFlink = flag.Bool("flink", false, "compare with Flink, which Maven downloads")
	only      = flag.String("only", "", "send only the expressions that match this regular expression to Flink")
)

var (
	//go:embed testdata/pom.xml
	flinkPOM []byte
	//go:embed testdata/Main.java
	flinkProgram []byte
)

// expressionsPerJob amortizes the start of a job.
const expressionsPerJob = 24

// TestAgainstFlink compares the text of each result. An error would fail Flink's job, so rows that fail in Weir are omitted.
func TestAgainstFlink(t *testing.T) {
	if !*withFlink {
		t.Skip("run go tool task test:flink")
	}
	f := startFlink(t, newTable(sample.New(testseed.Next(t)), 200, isUnusualTime))
	var all []flinkColumn
	for _, e := range readExpressions(t) {
		if e.notInFlink == "" && regexp.MustCompile(*only).MatchString(e.sql) {
			all = append(all, f.column(t, e))
		}
	}
	for columns := range slices.Chunk(all, expressionsPerJob) {
		f.compare(t, columns)
	}
}

// isUnusualTime reports whether Flink's date arithmetic is wrong for a value: it truncates times before 1970 toward zero,
// prints only four digits of a year, and ignores microseconds in CEIL.
func isUnusualTime(t model.Type, v model.Value) bool {
	const lastDay = 50_000
	n, _ := v.(int64)
	return t.Is(model.Date) && (n < -lastDay || n > lastDay) || t.Is(model.Timestamp) && (n < 0 || n > lastDay*sample.MicrosPerDay || n%1_000_000 > 0 && n%1_000_000 < 1000)
}

// flink is a process that runs the statements that it receives, and has a copy of a table.
type flink struct {
	*table
	statements io.Writer
	responses  *json.Decoder
}

func startFlink(t *testing.T, tb *table) flink {
	dir, why := connectortest.Maven("flinksql", flinkPOM, flinkProgram)
	if why != "" {
		t.Fatal(why)
	}
	cmd := exec.CommandContext(t.Context(), "java", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.language=en", "-Duser.country=US",
		"-Duser.timezone=UTC", "-Dfile.encoding=UTF-8", "-Djava.io.tmpdir="+t.TempDir(), "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
		"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-cp", dir+"/classes:"+dir+"/lib/*", "Main")
	stdin, _ := cmd.StdinPipe()
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	f := flink{tb, stdin, json.NewDecoder(bufio.NewReader(stdout))}
	if _, err := f.run(f.definition(t)); err != nil {
		t.Fatal(err)
	}
	return f
}

// definition writes the rows to a file, and returns the statement that declares it.
func (f flink) definition(t *testing.T) string {
	columns, lines, path := "id INT", "", filepath.Join(t.TempDir(), "rows.json")
	for _, c := range f.columns {
		columns += fmt.Sprintf(", `%s` %s", c.name, c.typ)
	}
	for id, row := range f.rows {
		lines += fmt.Sprintf(`{"id":%d`, id)
		for i, c := range f.columns {
			value := model.JSON(c.typ, row[i])
			if row[i] != nil && c.typ.Is(model.Float, model.Double, model.Decimal) { // Flink would convert a number through another type
				value = strconv.Quote(sample.Text(c.typ, row[i]))
			}
			lines += fmt.Sprintf(",%q:%s", c.name, value)
		}
		lines += "}\n"
	}
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("CREATE TABLE t (%s) WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = 'json')", columns, path)
}

func (f flink) run(sql string) ([][]*string, error) {
	var response struct {
		Rows  [][]*string
		Error string
	}
	fmt.Fprintln(f.statements, sql)
	if err := f.responses.Decode(&response); err != nil || response.Error == "" {
		return response.Rows, err
	}
	return nil, fmt.Errorf("%.200s", response.Error)
}

// flinkColumn is an expression with Weir's results.
type flinkColumn struct {
	expression
	typ   model.Type          // as which the texts are compared
	texts map[int]model.Value // by row, unless the row is omitted
}

func (f flink) column(t *testing.T, e expression) flinkColumn {
	evaluate := func(sql string) (sqltype.Type, []model.Value) {
		n, err := scope{table: f.table}.bind(sql)
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		values, err := f.evaluate(n, f.rows)
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		return n.Type, values
	}
	result, _ := evaluate(e.sql)
	_, texts := evaluate("CAST(" + e.sql + " AS STRING)")
	_, included := evaluate(e.flinkIf)
	c := flinkColumn{e, model.Of(model.String), map[int]model.Value{}}
	if result.Kind == sqltype.Float || result.Kind == sqltype.Double { // Java 17 prints some numbers with more digits than necessary
		c.typ = modelType(result)
	}
	for id, text := range texts {
		if _, failed := text.(error); !failed && included[id] == true {
			c.texts[id] = text
		}
	}
	return c
}

// compare runs one job for some expressions. If it fails, it runs one for each half.
func (f flink) compare(t *testing.T, columns []flinkColumn) {
	sql := "SELECT CAST(id AS STRING)"
	for _, c := range columns {
		mask := slices.Repeat([]byte("0"), len(f.rows))
		for id := range c.texts {
			mask[id] = '1'
		}
		sql += fmt.Sprintf(", CASE WHEN SUBSTRING('%s', id + 1, 1) = '1' THEN CAST(%s AS STRING) END", mask, c.sql)
	}
	rows, err := f.run(sql + " FROM t")
	switch {
	case err != nil && len(columns) > 1:
		f.compare(t, columns[:len(columns)/2])
		f.compare(t, columns[len(columns)/2:])
	case err != nil || len(rows) != len(f.rows):
		t.Errorf("%s: Flink returns %d rows: %v", columns[0].sql, len(rows), err)
	default:
		for i, c := range columns {
			f.compareColumn(t, c, rows, i+1)
		}
	}
}

func (f flink) compareColumn(t *testing.T, c flinkColumn, rows [][]*string, column int) {
	var differences []string
	for _, row := range rows {
		id, _ := strconv.Atoi(*row[0])
		var want model.Value
		if row[column] != nil {
			want = *row[column]
		}
		got := c.texts[id]
		if got != nil && want != nil {
			got, want = sample.Parse(c.typ, got.(string)), sample.Parse(c.typ, want.(string))
		}
		if model.Text(got) != model.Text(want) && !(c.approximate && approximately(got, want)) {
			differences = append(differences, fmt.Sprintf("got %.70s, but Flink returns %.70s for%s", model.Text(got), model.Text(want), f.describe(c.sql, f.rows[id])))
		}
	}
	if len(differences) > 0 {
		t.Errorf("%s: %d differences: %s", c.sql, len(differences), strings.Join(differences[:min(len(differences), 2)], "; "))
	}
}
