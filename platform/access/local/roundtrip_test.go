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
		"__DEFAULT_PARTITION__", "__HIVE_DEFAULT_PARTITION__", "_SUCCESS", "p", "a,b", "\ufeffa", "\x1a", "PAR1"}
	values := map[string][]string{
		"INT": {"-1", "0"}, "DECIMAL(9, 3)": {"1.234", "-0.5"}, "DOUBLE": {"1.234", "1e-30", "NaN", "-Infinity"}, "BOOLEAN": {"true"}, "DATE": {"0001-02-03"},
		"TIMESTAMP(3)": {"2026-03-04 09:30:00.125"}, "TIME": {"09:30:00"}, "BYTES": texts, "STRING": append([]string{"a", "b", "a", "b"}, texts...),
	}
	for range testseed.Size(40, 400) {
		format := pick("csv", "csv", "csv", "csv", "json", "avro", "changelog-json")
		options := "'format' = '" + format + "'"
		if format != "avro" {
			options += pick("", "", ", 'compression' = 'gzip'", ", 'encoding' = 'windows-1252'", ", 'date_order' = 'dmy'", ", 'decimal_separator' = ','")
		}
		null, scheme := "''", pick("", "file://")
		if format == "csv" {
			null = pick("", ", 'null' = ''", `, 'null' = '\N'`, ", 'null' = 'p'")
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
				if random.IntN(4) == 0 && (typ != "STRING" || null != "") { // as in Flink, CSV requires a literal for a NULL string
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
