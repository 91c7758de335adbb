package local

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestAFileTableReadsBackWhatItWrote(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	texts := []string{"_city", ".city", "a=b", "a/b", "100%", "%41", "a b", " ", "ø", "a;b", "a:b", "[a]*", "..", `a\b`, `"`, "a+b", "a\nb", "sep=;",
		"__DEFAULT_PARTITION__", "__HIVE_DEFAULT_PARTITION__", "_SUCCESS", "p", "a,b", "\ufeffa", "\x1a", "PAR1", "", "__EMPTY_PARTITION__"}
	values := map[string][]string{
		"INT": {"-1", "0"}, "DECIMAL(9, 3)": {"1.234", "-0.5"}, "DOUBLE": {"1.234", "1e-30", "NaN", "-Infinity"}, "BOOLEAN": {"true"}, "DATE": {"0001-02-03"},
		"TIMESTAMP(3)": {"2026-03-04 09:30:00.125"}, "TIME": {"09:30:00"}, "BYTES": texts, "STRING": append([]string{"a", "b", "a", "b", "", "", "", "", "", ""}, texts...),
	}
	for range testseed.Size(40, 400) {
		format := pick("csv", "csv", "csv", "csv", "json", "avro", "changelog-json")
		options := "'format' = '" + format + "'"
		if format != "avro" {
			options += pick("", "", ", 'compression' = 'gzip'", ", 'encoding' = 'windows-1252'", ", 'date_order' = 'dmy'", ", 'decimal_separator' = ','")
		}
		scheme := pick("", "file://")
		if format == "csv" {
			null := pick("", ", 'null' = ''", `, 'null' = '\N'`, ", 'null' = 'p'")
			options += null + pick("", ", 'header' = 'no'", ", 'header' = 'yes'") + pick("", ", 'delimiter' = '"+pick(";", "tab", " ", ":", "-", ".")+"'")
		}
		partitions := []string{"`" + pick(texts[:16]...) + "`", "p"}[:1+random.IntN(2)]
		names := append([]string{"a", "b"}[:1+random.IntN(2)], partitions...)
		var columns []string
		var rows [4][]string
		for _, name := range names {
			typ := pick("STRING", "STRING", "STRING", "INT", "DECIMAL(9, 3)", "DOUBLE", "BOOLEAN", "DATE", "TIMESTAMP(3)", "TIME", "BYTES")
			if typ == "DOUBLE" && slices.Contains(partitions, name) {
				typ = "STRING"
			}
			columns = append(columns, name+" "+typ)
			for i := range rows {
				value := "'" + pick(values[typ]...) + "'"
				if scheme != "" && !strings.Contains(options, "header") && (value == "'a'" || value == "'b'") {
					value = "'c'" // the sink writes no header, and the source detects one
				}
				if random.IntN(4) == 0 {
					value = "NULL"
				}
				rows[i] = append(rows[i], "CAST("+value+" AS "+typ+")")
			}
		}
		var tuples []string
		for _, row := range rows {
			tuples = append(tuples, "("+strings.Join(row, ", ")+")")
		}
		input := "VALUES " + strings.Join(tuples, ", ")
		table := fmt.Sprintf("CREATE TABLE o (%s) PARTITIONED BY (%s) WITH ('connector' = 'file', 'path' = '%s/', %s);\n",
			strings.Join(columns, ", "), strings.Join(partitions, ", "), scheme+filepath.Join(t.TempDir(), pick("out", "_out", "p=0")), options)
		query := "SELECT " + pick("*", "*", "a") + " FROM "
		want := runScript(t, query+"("+input+") AS v("+strings.Join(names, ", ")+")", nil)
		got := append(runScript(t, table+"INSERT INTO o "+input, nil), runScript(t, table+query+"o", nil)...)
		slices.Sort(want)
		if slices.Sort(got); !slices.Equal(got, want) || len(got) != len(rows) {
			t.Errorf("%sgot  %s\nwant %s", table, got, want)
		}
	}
}

func TestTheReaderDecidesWhetherASinksNullStringIsEmpty(t *testing.T) {
	for _, c := range []struct{ options, want string }{
		{"", `null`}, {", 'empty_as_string' = 'true'", `""`},
	} {
		table := "CREATE TABLE o (n INT, s STRING) WITH ('connector' = 'file', 'format' = 'csv', 'path' = '" + t.TempDir() + "/'" + c.options + ");\n"
		got := append(runScript(t, table+"INSERT INTO o VALUES (1, CAST(NULL AS STRING)), (2, '')", nil), runScript(t, table+"SELECT s FROM o", nil)...)
		if !slices.Equal(got, []string{`{"s":` + c.want + `}`, `{"s":""}`}) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestIntegersAreNotRoundedToFloatingPoint(t *testing.T) {
	for _, format := range []string{"avro", "parquet"} {
		dir := t.TempDir()
		table := func(columns, below string) string {
			return "CREATE TABLE o " + columns + " WITH ('connector' = 'file', 'format' = '" + format + "', 'path' = '" + dir + below + "/');\n"
		}
		runScript(t, table("(v BIGINT)", "/a")+"INSERT INTO o VALUES (16777216), (-16777217), (16777218)", nil)
		runScript(t, table("(v FLOAT)", "/b")+"INSERT INTO o VALUES (0.5)", nil)
		for columns, want := range map[string]int{"": 1, "(v FLOAT)": 1} {
			if got := runScript(t, table(columns, "")+"SELECT v FROM o", nil); len(got) != 4 || strings.Count(fmt.Sprint(got), "dead letter") != want {
				t.Errorf("%s with the columns %q: got %s, want %d dead letters", format, columns, got, want)
			}
		}
	}
}
