package boundaries

import (
	"flag"
	"fmt"
	"math"
	"math/big"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/kinesis/kinesistest"
	"github.com/weirstream/weir/platform/connectors/mqtt/mqtttest"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var nightlySeeds = flag.Int("seeds", 0, "run this many seeds at every boundary, including those whose servers are slow to start")

func TestMain(m *testing.M) {
	code := m.Run()
	for _, stop := range []func(){postgrestest.Stop, mysqltest.Stop, redistest.Stop, mqtttest.Stop, kafkatest.Stop, rabbitmqtest.Stop, elastictest.Stop, kinesistest.Shared.Stop, python.Stop, weir.Stop} {
		stop()
	}
	os.Exit(code)
}

// suite is the smallest suite that includes a test.
type suite int

const (
	quick suite = iota
	full
	nightly
)

// eachSeed runs a test with each of its seeds, or skips it if it belongs to a larger suite.
func eachSeed(t *testing.T, s suite, test func(*testing.T, sample.Generator)) {
	if *nightlySeeds == 0 && int(s) > testseed.Size(int(quick), int(full)) {
		t.Skip("run go tool task test:boundaries")
	}
	for i := 0; i < max(*nightlySeeds, 1) && !t.Failed(); i++ {
		g := sample.New(testseed.Next(t))
		t.Run(fmt.Sprint(i), func(t *testing.T) { // its end closes the connections
			defer func() { // a panic would end the process and leave the servers running
				if cause := recover(); cause != nil {
					t.Errorf("%v\n%s", cause, debug.Stack())
				}
			}()
			test(t, g)
		})
	}
}

// outcome is what has arrived on the far side of a boundary.
type outcome struct {
	rows     []model.Row // without retractions
	changes  []sample.Change
	warnings []string
	rejected []string // the reason for each dead letter
	err      error    // if the whole table was rejected
}

// transfer moves the rows of a table across a boundary.
type transfer func(t *testing.T, g sample.Generator, tb *table) outcome

// boundary is one direction of a format or a connector.
type boundary struct {
	// name consists of read, write, lookup or key, the name in the registry, and optionally a slash and a variant.
	name     string
	suite    suite
	shapes   shape
	transfer transfer
}

func TestValuesArriveExactly(t *testing.T) {
	for _, b := range boundaries {
		t.Run(strings.NewReplacer(" ", "-", "/", "-").Replace(b.name), func(t *testing.T) {
			t.Parallel()
			eachSeed(t, b.suite, func(t *testing.T, g sample.Generator) {
				arrived := 0
				for _, tb := range b.tables(g) {
					arrived += tb.check(t, b.transfer(t, g, tb))
				}
				if arrived == 0 {
					t.Error("no value has arrived")
				}
			})
		})
	}
}

// maxReports limits the failures that are shown for a table.
const maxReports = 4

// check compares an outcome with the rows that were sent, and returns the number of values that have arrived exactly.
func (tb *table) check(t *testing.T, out outcome) (arrived int) {
	if out.err != nil {
		if !tb.narrowed {
			t.Errorf("%s: the columns %.300v were rejected: %v", tb.name, fmt.Sprint(tb.sent[1:]), out.err)
		}
		return 0
	}
	var reports []string
	received := map[model.Value]model.Row{}
	for _, row := range out.rows {
		received[row[0]] = row
	}
	if len(received) != len(out.rows) || len(out.rows)+len(out.rejected) != len(tb.rows) {
		t.Errorf("%s: of %d rows of %.100s, %d arrived with %d IDs, and %d were rejected", tb.name, len(tb.rows), fmt.Sprint(tb.sent[1:]), len(out.rows), len(received), len(out.rejected))
	}
	for id, row := range tb.rows {
		column, got := tb.column[id], received[row[0]]
		typ, v := tb.sent[column], row[column]
		switch {
		case got == nil && (tb.narrowed || limits.cover(tb.name, typ, v)):
		case got == nil:
			reports = append(reports, fmt.Sprintf("%s %.150s is missing; the rejections: %.400q", typ, model.Text(v), distinct(out.rejected)))
		case slices.EqualFunc(row, got, tb.same):
			arrived++
		case tb.same(v, got[column]):
			reports = append(reports, fmt.Sprintf("the row %s of %v arrived as %s", model.Text(row), tb.sent, model.Text(got)))
		case !knownFaults.cover(tb.name, typ, v) && !conversions.cover(tb.name, typ, v):
			reports = append(reports, fmt.Sprintf("%s %.150s arrived as %.300s", typ, model.Text(v), model.Text(got[column])))
		}
	}
	if len(reports) > 0 {
		t.Errorf("%s: %d wrong values:\n%s", tb.name, len(reports), strings.Join(reports[:min(len(reports), maxReports)], "\n"))
	}
	return arrived
}

func distinct(reasons []string) []string {
	reasons = slices.Compact(slices.Sorted(slices.Values(reasons)))
	return reasons[:min(len(reasons), maxReports)]
}

// same reports whether a value is unchanged. After a narrowing, it has another type.
func (tb *table) same(sent, got model.Value) bool {
	untyped := func(v model.Value) model.Value {
		if f, ok := v.(float64); ok && !math.IsNaN(f) && !math.IsInf(f, 0) {
			return new(big.Rat).SetFloat64(f)
		}
		if b, ok := v.(model.Binary); ok {
			return string(b)
		}
		return v
	}
	if tb.narrowed {
		sent, got = untyped(sent), untyped(got)
	}
	return sent == nil && got == nil || model.Text(sent) == model.Text(got)
}

// must returns a value, and panics after an error of the test's own side of a boundary.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
