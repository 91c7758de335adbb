package boundaries

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// lake is a process that reads and writes with PyArrow and PyIceberg.
type lake struct {
	mu        sync.Mutex
	cmd       *exec.Cmd
	requests  io.WriteCloser
	responses *json.Decoder
}

var python = connectortest.Real[*lake]{
	Create: func() (*lake, string) {
		l := &lake{cmd: exec.Command("../../../bin/pyiceberg/bin/python", "-W", "ignore", "testdata/lake.py")}
		l.cmd.Stderr, l.requests, l.responses = os.Stderr, must(l.cmd.StdinPipe()), json.NewDecoder(must(l.cmd.StdoutPipe()))
		if err := l.cmd.Start(); err != nil {
			return nil, "PyIceberg is missing (go tool task tools installs it): " + err.Error()
		}
		return l, ""
	},
	End: func(l *lake) {
		l.requests.Close()
		l.cmd.Wait()
	},
}

// callLake calls a function of lake.py, and returns the rows that it has read.
func callLake(t *testing.T, g sample.Generator, tb *table, function, path string, rows []model.Row) []model.Row {
	l := python.Shared(t)
	l.mu.Lock()
	defer l.mu.Unlock()
	var response struct {
		Rows  []model.Row
		Error string
	}
	noError(t, json.NewEncoder(l.requests).Encode(object{"function": function, "path": path, "types": tb.outside, "nullable": tb.nullable, "rows": rows, "seed": g.Uint32()}))
	if noError(t, l.responses.Decode(&response)); response.Error != "" {
		t.Fatalf("%s of %.200s: %s", function, fmt.Sprint(tb.outside), response.Error)
	}
	return response.Rows
}

func readParquet(t *testing.T, g sample.Generator, tb *table) outcome {
	path := filepath.Join(t.TempDir(), "rows.parquet")
	callLake(t, g, tb, "write_parquet", path, tb.rows)
	return readFile(t, g, tb, codec{format: "parquet"}, must(os.ReadFile(path)))
}

// arrowTypes reads the types that Weir does not write, from files whose schemas differ. The columns are inferred.
func arrowTypes(t *testing.T, g sample.Generator) {
	e := directory(t, options{"format": "parquet"}, nil)
	want := callLake(t, g, &table{}, "write_arrow_types", e.options["path"], nil)
	e, inferred := e.describe(t)
	e.restarts = g.OneIn(2)
	s := must(schema.New(append(inferred.Fields, schema.Field{Name: "position", Type: sample.ColumnType(bigint, true)})...))
	e.read(t, s, untilEnd).expect(t, s, want, 0)
}

func writeParquet(t *testing.T, g sample.Generator, tb *table) outcome {
	dir := t.TempDir()
	out := endpoint{kind: "file", options: options{"path": dir + "/", "format": "parquet"}}.append(t, tb.schema(), tb.rows)
	for _, path := range visibleFiles(dir) {
		out.rows = append(out.rows, callLake(t, g, tb, "read_parquet", path, nil)...)
	}
	return out
}

func readIceberg(t *testing.T, g sample.Generator, tb *table) outcome {
	dir := t.TempDir()
	callLake(t, g, tb, "write_iceberg", dir, tb.rows)
	e, s := endpoint{kind: "iceberg", options: options{"path": dir}}, tb.schema()
	if !tb.narrowed && g.OneIn(2) {
		e, s = e.describe(t)
	}
	return e.read(t, s, untilEnd)
}

func writeIceberg(t *testing.T, g sample.Generator, tb *table) outcome {
	return writeIcebergTable(t, g, tb, "")
}

const truncateWidth = 10

func writePartitionedIceberg(t *testing.T, g sample.Generator, tb *table) outcome {
	transforms, c := []string{"c1"}, tb.outside[1]
	if !c.Is(model.Boolean) {
		transforms = append(transforms, "bucket(7, c1)")
	}
	switch {
	case c.Is(model.Date, model.Timestamp, model.TimestampLTZ):
		transforms = append(transforms, "year(c1)", "month(c1)", "day(c1)")
		if !c.Is(model.Date) {
			transforms = append(transforms, "hour(c1)")
		}
	case c.Exact():
		transforms = append(transforms, fmt.Sprintf("truncate(%d, c1)", truncateWidth))
	case sample.IsText(c), c.Is(model.Bytes):
		transforms = append(transforms, "truncate(2, c1)")
	}
	g.Shuffle(len(transforms), func(i, j int) { transforms[i], transforms[j] = transforms[j], transforms[i] })
	return writeIcebergTable(t, g, tb, strings.Join(transforms, ";"))
}

func writeIcebergTable(t *testing.T, g sample.Generator, tb *table, partition string) outcome {
	dir := t.TempDir()
	out := endpoint{kind: "iceberg", options: options{"path": dir, "partition": partition}}.append(t, tb.schema(), tb.rows)
	if out.err == nil {
		out.rows = callLake(t, g, tb, "read_iceberg", dir, nil)
	}
	return out
}

// promotions are the changes of a column's type that Iceberg allows.
var promotions = [][2]model.Type{{model.Of(model.Int), bigint}, {model.Of(model.Float), double}, {decimalType(9, 2), decimalType(20, 2)}}

// icebergPromotions reads a table from which another engine has deleted rows, before or after it promoted the partition column.
func icebergPromotions(t *testing.T, g sample.Generator) {
	types, dir := sample.Pick(g, promotions...), t.TempDir()
	tb := denseTable(g, "write json", 1, 6, types[0])
	tb.outside, tb.weir = append(tb.outside, types[1]), []model.Type{bigint, types[1]}
	want := callLake(t, g, tb, "write_promoted_iceberg", dir, tb.rows)
	endpoint{kind: "iceberg", options: options{"path": dir}}.read(t, tb.schema(), untilEnd).expect(t, fmt.Sprint(types, model.Text(tb.rows[0])), want, 0)
}
