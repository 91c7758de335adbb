package sqlite

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// declarations end a CREATE TABLE statement with the type of its last column.
var declarations = []string{"BIGINT)", "DOUBLE)", "STRING)", "VARCHAR(9))", ")", "ANY) STRICT"}

// sampleValues returns JSON values, separated by spaces, for each type.
func sampleValues(r *rand.Rand) map[string]string {
	return map[string]string{
		"utf8":           fmt.Sprintf(`"" "7" "007" "1.5" "1.50" "1e3" "x" "%d"`, r.Int64()),
		"binary":         `"" "Nw==" "/w=="`,
		"bool":           `true false`,
		"int64":          fmt.Sprint(0, 7, 1000000, int64(1<<53+1), int64(1<<63-1), r.Int64()>>r.IntN(20)|1),
		"float32":        fmt.Sprint(0.1, 7, r.Float32()),
		"float64":        fmt.Sprint(0.1, 7, 0.30000000000000004, 1e300, r.NormFloat64()),
		"decimal(5,2)":   fmt.Sprintf(`0.10 7 -%d.%d`, r.IntN(1000), 1+r.IntN(99)),
		"decimal(38,18)": fmt.Sprintf(`0.10 0.00000001 1234567890.123456789012345678 %d.%d`, r.IntN(1e9), r.IntN(1e9)),
		"date32":         `"2024-01-01"`,
		"timestamp":      `"2024-01-01T10:00:00Z"`,
		"time":           `"10:00:00"`,
		"list<int32>":    `[] [1,2]`,
	}
}

// scan returns the rows of a table that the source does not reject.
func (d *db) scan(table string, columns *schema.Schema) (rows []string) {
	d.t.Helper()
	r, err := NewScan(ScanConfig{File: d.File, Table: table, Schema: columns, Splits: 1}).Open(d.t.Context(), connector.Split{ID: "0/1"}, nil)
	if err != nil {
		d.t.Fatal(err)
	}
	defer r.Close()
	for {
		f, err := r.Next(d.t.Context())
		if errors.Is(err, io.EOF) {
			return rows
		} else if err != nil {
			d.t.Fatal(err)
		}
		rows = append(rows, databasetest.Lines(f.Batch)...)
	}
}

// A value is read back or rejected, and it is rejected only if a plain INSERT changes it.
func TestAffinityDoesNotChangeWrittenValues(t *testing.T) {
	for typ, values := range sampleValues(rand.New(rand.NewPCG(testseed.Next(t), 0))) {
		columns := schema.MustParse("v:" + typ + "?")
		var lines []string
		for value := range strings.FieldsSeq(values) {
			lines = append(lines, `{"v":`+value+`}`)
		}
		want := databasetest.Lines(databasetest.Made(t, columns, lines...))
		d := newDB(t, "")
		put := func(table string) []string {
			return databasetest.Put(t, d.sink(SinkConfig{Table: table, Schema: columns, Guarantee: connector.AtLeastOnce}), 1, databasetest.Made(t, columns, lines...))
		}
		put("exact")
		c := d.open()
		t.Cleanup(c.hangUp)
		for _, declared := range declarations {
			if err := c.Exec("PRAGMA synchronous = OFF; DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS plain; CREATE TABLE t (v " + declared +
				"; CREATE TABLE plain (v " + declared + "; INSERT INTO plain SELECT v FROM exact"); err != nil {
				t.Fatal(err)
			}
			rejected := put("t")
			accepted := slices.DeleteFunc(slices.Clone(want), func(line string) bool {
				found := slices.ContainsFunc(rejected, func(r string) bool { return strings.HasPrefix(r, line) })
				return found && !slices.Contains(d.scan("plain", columns), line)
			})
			if got := d.scan("t", columns); !slices.Equal(got, accepted) || len(got)+len(rejected) != len(want) {
				t.Errorf("%s into (v %s: read %s, want %s; rejected %q", typ, declared, got, accepted, rejected)
			}
		}
	}
}

func TestADeleteDoesNotRemoveTheRowOfAConvertedKey(t *testing.T) {
	d, columns := newDB(t, "CREATE TABLE t (v INT PRIMARY KEY); INSERT INTO t VALUES (7), (8)"), schema.MustParse("v:utf8")
	databasetest.Put(t, d.sink(SinkConfig{Schema: columns, Key: []string{"v"}}), 1, databasetest.Made(t, columns, `-{"v":"007"}`, `-{"v":"8"}`))
	databasetest.Same(t, d.rows("SELECT v FROM t"), []string{"7"})
}

func TestALookupFindsTheRowsOfAScan(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	stored := fmt.Sprintf(`''|x''|x'37'|x'ff'|0|1|1.0|7|'7'|'007'|'+7'|0.1|'1.5'|'1.50'|'15e-1'|'true'|'T'|'False'|9007199254740993|1704103200|`+
		`'2024-01-01'|'2024/1/1'|'2024-01-01 10:00'|'2024-01-01T12:00:00+02:00'|'10:00'|'10:00:00.0'|'[1, 2]'|%d|%v|'%.3f'`, r.Int64(), r.NormFloat64(), r.Float64())
	for _, declared := range declarations {
		d := newDB(t, "CREATE TABLE t (id INTEGER PRIMARY KEY, v "+declared+"; CREATE INDEX i ON t (v); INSERT INTO t (v) VALUES ("+strings.ReplaceAll(stored, "|", "), (")+")")
		for typ := range sampleValues(r) {
			columns := schema.MustParse("id:int32,v:" + typ)
			var keys, want []string
			rows := d.scan("t", columns)
			for i, row := range rows {
				_, key, _ := strings.Cut(row, ",")
				keys = append(keys, "{"+key)
				for _, other := range rows {
					if strings.HasSuffix(other, key) {
						want = append(want, fmt.Sprint(i, other))
					}
				}
			}
			l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: columns, Key: []string{"v"}})
			if got := findRows(t, l, "v:"+typ, keys...); !slices.Equal(got, databasetest.Sorted(want)) {
				t.Errorf("%s from (v %s: found %s, want %s", typ, declared, got, want)
			}
			_ = l.Close()
		}
	}
}

func TestALookupUsesTheIndexAndFindsNewSpellings(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (a INT, b TEXT, PRIMARY KEY (a, b))")
	l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: schema.MustParse("a:int32"), Key: []string{"a", "b"}})
	defer l.Close()
	databasetest.Same(t, findRows(t, l, "a:int32,b:int32", `{"a":1,"b":7}`), nil)
	link := l.Link.(*asked)
	plan, err := link.conn.all("EXPLAIN QUERY PLAN " + link.stmt.SQL())
	if err != nil || !strings.Contains(fmt.Sprint(plan), "(a=? AND b=?)") {
		t.Errorf("plan %q: %v", plan, err)
	}
	d.exec("INSERT INTO t VALUES (1, '007')")
	link.refreshAt = time.Time{} // in case the machine is slow
	databasetest.Same(t, findRows(t, l, "a:int32,b:int32", `{"a":1,"b":7}`), []string{`0{"a":1}`})
}

func TestALookupFollowsTheCollation(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (v TEXT COLLATE NOCASE); INSERT INTO t VALUES ('abc')")
	l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: schema.MustParse("v:utf8"), Key: []string{"v"}})
	defer l.Close()
	databasetest.Same(t, findRows(t, l, "v:utf8", `{"v":"ABC"}`), []string{`0{"v":"abc"}`})
}

func TestALookupFindsTheLeastRowid(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (v INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (-9223372036854775808, 1)")
	for _, key := range []string{"v:int64", "v:float64", "v:decimal(38,2)"} {
		l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: schema.MustParse("n:int32"), Key: []string{"v"}})
		databasetest.Same(t, findRows(t, l, key, `{"v":-9223372036854775808}`), []string{`0{"n":1}`})
		_ = l.Close()
	}
}

// findRows returns the sorted results of a lookup, each after the index of its key.
func findRows(t *testing.T, l connector.Lookup, columns string, lines ...string) (rows []string) {
	t.Helper()
	keys := databasetest.Made(t, schema.MustParse(columns), lines...)
	defer keys.Release()
	b, of, err := l.Find(t.Context(), keys)
	if err != nil {
		t.Error(err)
	}
	for i, line := range databasetest.Lines(b) {
		rows = append(rows, fmt.Sprint(of[i], line))
	}
	return databasetest.Sorted(rows)
}
