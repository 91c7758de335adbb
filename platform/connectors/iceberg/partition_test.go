package iceberg

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Each table is partitioned by two columns of one type and by two decimals. Its manifests are written, read and
// rewritten by an upsert, and other engines find each row through the partition values and their summaries.
func TestEveryTypeWithEveryPartitionTransform(t *testing.T) {
	e := startEngines(t)
	for _, c := range []struct {
		column string
		values []string
	}{
		{"bool", []string{"false", "true"}},
		{"int32", []string{"-2147483640", "-1", "2147483647"}},
		{"int64", []string{"-9223372036854775800", "0", "9223372036854775807"}},
		{"decimal(2,0)", []string{"-89", "0", "99"}},
		{"decimal(9,2)", []string{"-1.29", "1.28", "9999999.99"}},
		{"decimal(38,0)", []string{"-" + strings.Repeat("8", 38), "1", strings.Repeat("9", 38)}},
		{"utf8", []string{`""`, `"null"`, `"😀/äöü=äöü%äöü"`}},
		{"binary", []string{`""`, `"AP8="`}},
		{"date32", []string{`"0001-01-01"`, `"1969-12-31"`, `"9999-12-31"`}},
		{"time", []string{`"00:00:00"`, `"23:59:59.999999"`}},
		{"datetime", []string{`"0001-01-01T00:00:00"`, `"1969-12-31T23:59:59.999999"`, `"9999-12-31T23:59:59.999999"`}},
		{"timestamp", []string{`"1969-12-31T23:59:59.999999+00:00"`, `"2262-04-12T00:00:00+00:00"`}},
	} {
		columns := fmt.Sprintf("id:int64,a:%s?,b:%[1]s?,p:decimal(5,0)?,q:decimal(20,3)?", c.column)
		for _, by := range []string{"a", "a;p;b;q", "bucket(7,a)", "truncate(10,a);truncate(5,b)", "year(a);p;month(b);q", "day(a);p;q", "hour(a)"} {
			if _, err := ParseParts(by, schema.MustParse(columns)); err != nil && by[0] != 'a' {
				continue
			}
			t.Run(c.column+" "+by, func(t *testing.T) {
				l := e.inDirectory(t)
				l.cfg.Key = []string{"id"}
				s, values := sinkOf(t, l.cfg, columns, by), append(slices.Clone(c.values), "null")
				var rows, ids []string
				for i, v := range values {
					rows = append(rows, fmt.Sprintf(`{"id":%d,"a":%s,"b":%[2]s,"p":-7,"q":%[1]d.125}`, i, v))
					ids = append(ids, fmt.Sprintf(`{"id":%d}`, i))
				}
				commitRows(t, s, 1, append(rows, `{"id":8,"p":1}`, strings.Replace(rows[0], `"id":0`, `"id":9`, 1))...)
				commitRows(t, s, 2, deleted(8), deleted(9))
				same(t, "source", readAll(t, l.cfg, "id:int64"), ids)
				file := l.export(*l.metadata().currentID())
				if got := e.java.do(t, object{"metadata": file}); len(got) != len(rows) {
					t.Errorf("Java reads %q", got)
				}
				for i, v := range values {
					where := fmt.Sprintf("a == '%s' and b == '%[1]s' and ", strings.Trim(v, `"`))
					if v == "null" {
						where = "a is null and "
					} else if c.column == "binary" { // PyIceberg's filters have no binary literals
						where = "a is not null and "
					}
					where += fmt.Sprintf("p == '-7' and q == %d.125", i)
					if got := e.python.do(t, object{"do": "rows", "folder": file, "where": where}); len(got) != 2 || !strings.HasPrefix(got[1], fmt.Sprintf(`{"id": %d,`, i)) {
						t.Errorf("PyIceberg reads %q where %s", got, where)
					}
				}
			})
		}
	}
}

// In a manifest of the Java library, the second field of a decimal type refers to the Avro type of the first.
func TestEqualityDeletesApplyToPartitionsWithTwoDecimals(t *testing.T) {
	const columns = "id:int64,a:decimal(9,2),b:decimal(9,2)"
	l := startEngines(t).inCatalog(t)
	rows := []string{`{"id":1,"a":1.50,"b":-2.25}`, `{"id":2,"a":1.50,"b":-2.25}`}
	put(t, sinkOf(t, l.cfg, columns, "a;b"), 1, rows...)
	l.do(l.java, object{"do": "equality delete", "id": 1})
	l.check("after the delete", columns, rows[1])
}

func TestARowIsRejectedIfItsTruncatedDecimalOverflows(t *testing.T) {
	const columns = "a:decimal(2,0),b:decimal(2,0)"
	cfg := Config{Location: "file://" + t.TempDir()}
	s := sinkOf(t, cfg, columns, "truncate(10,a);truncate(1000,b)")
	put(t, s, 1, `{"a":-99,"b":1}`) // -100 exceeds the precision, but fits into the manifest's single byte
	same(t, "rows", readAll(t, cfg, columns), []string{`{"a":-99,"b":1}`})
	b := rowsFrom(t, columns, `{"a":1,"b":1}`, `{"a":1,"b":-1}`)
	defer b.Release()
	var refused *connector.Refused
	if err := openWriter(t, s).Write(b); !errors.As(err, &refused) || len(refused.Rows) != 1 || refused.Rows[0].Row != 1 {
		t.Errorf("got %v, want the second row to be rejected", err)
	}
}

func TestARowIsRejectedIfItsTruncatedIntegerOverflows(t *testing.T) {
	const columns = "a:int32,b:int64"
	s := sinkOf(t, Config{Location: "file://" + t.TempDir()}, columns, "truncate(10,a);truncate(10,b)")
	b := rowsFrom(t, columns, `{"a":-2147483640,"b":-9223372036854775800}`, `{"a":-2147483641,"b":0}`, `{"a":0,"b":-9223372036854775801}`)
	defer b.Release()
	var refused *connector.Refused
	if err := openWriter(t, s).Write(b); !errors.As(err, &refused) || len(refused.Rows) != 2 || refused.Rows[0].Row != 1 {
		t.Errorf("got %v, want the last two rows to be rejected", err)
	}
}

func TestAPartitionKeepsItsIdentityAfterATypePromotion(t *testing.T) {
	spec := apache.NewPartitionSpec(apache.PartitionField{SourceIDs: []int{1}, FieldID: 1000, Name: "a", Transform: apache.IdentityTransform{}})
	key := func(value any) string {
		file, err := (&made{path: "f", Rows: 1, Size: 1}).describe(spec, apache.EntryContentData, map[int]any{1000: value})
		if err != nil {
			t.Fatal(err)
		}
		return partitionOf(file)
	}
	for before, after := range map[any]any{int32(-7): int64(-7), float32(0.1): float64(float32(0.1))} {
		if key(before) != key(after) {
			t.Errorf("partition %s becomes %s", key(before), key(after))
		}
	}
}
