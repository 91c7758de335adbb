package iceberg

import (
	"bytes"
	"math"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// rowsFrom returns a batch from JSON lines.
func rowsFrom(t testing.TB, columns string, lines ...string) *batch.Batch {
	t.Helper()
	s := schema.MustParse(columns)
	d, err := json.NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(s)
	for _, line := range lines {
		if err := d.Decode(b, &format.Record{Value: []byte(line)}); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		b.EndRow(batch.NoTime)
	}
	return b.Finish("", 0)
}

// The values are those of the specification.
func TestHashesMatchTheSpecification(t *testing.T) {
	for _, c := range []struct {
		column, value string
		want          int32
	}{
		{"int32", `34`, 2017239379}, {"int64", `34`, 2017239379}, {"decimal(9,2)", `14.20`, -500754589}, {"decimal(38,2)", `14.20`, -500754589},
		{"date32", `"2017-11-16"`, -653330422}, {"time", `"22:31:08"`, -662762989}, {"datetime", `"2017-11-16T22:31:08"`, -2047944441},
		{"timestamp", `"2017-11-16T22:31:08.000001Z"`, -1207196810}, {"utf8", `"iceberg"`, 1210000089}, {"binary", `"AAECAw=="`, -188683207},
	} {
		b := rowsFrom(t, "v:"+c.column, `{"v":`+c.value+`}`)
		of := typOf(newType(&b.Schema.Fields[0].Type, new(int)))
		if got := int32(hash(of, &b.Columns[0], 0)); got != c.want {
			t.Errorf("%s %s: %d, want %d", c.column, c.value, got, c.want)
		}
		b.Release()
	}
}

func TestPartitionsMatchTheSpecification(t *testing.T) {
	for _, c := range []struct {
		by, column, value string
		want              any // an int64 or a string
	}{
		{"truncate(10, v)", "int32", `1`, int64(0)}, {"truncate(10, v)", "int64", `-1`, int64(-10)}, {"truncate(3, v)", "utf8", `"øvre by"`, "øvr"},
		{"truncate(3, v)", "binary", `"AQIDBAU="`, "\x01\x02\x03"}, {"truncate(50, v)", "decimal(9,2)", `10.65`, "\x04\x1a"}, {"truncate(50, v)", "decimal(9,2)", `-0.01`, "\xce"},
		{"year(v)", "date32", `"1969-12-31"`, int64(-1)}, {"month(v)", "timestamp", `"1969-12-31T23:59:59Z"`, int64(-1)}, {"month(v)", "datetime", `"2017-11-16T22:31:08"`, int64(574)},
		{"day(v)", "timestamp", `"1969-12-31T23:59:59Z"`, int64(-1)}, {"day(v)", "date32", `"2017-11-16"`, int64(17486)}, {"hour(v)", "timestamp", `"1970-01-02T01:59:59Z"`, int64(25)},
		{"bucket(16, v)", "utf8", `"iceberg"`, int64(1210000089 % 16)}, {"bucket(100, v)", "decimal(9,2)", `14.20`, int64((-500754589 & math.MaxInt32) % 100)},
		{"v", "bool", `true`, int64(1)}, {"v", "utf8", `""`, ""}, {"v", "decimal(38,0)", `-99999999999999999999999999999999999999`, "\xb4\xc4\xb3W\xa5y;\x85\xf6u\xdd\xc0\x00\x00\x00\x01"},
	} {
		b := rowsFrom(t, "v:"+c.column, `{"v":`+c.value+`}`)
		parts, err := ParseParts(c.by, b.Schema)
		if err != nil {
			t.Fatal(err)
		}
		of := typOf(newType(&b.Schema.Fields[0].Type, new(int)))
		by := parts[0].by
		if again := parseTransform(by.String()); again != by {
			t.Errorf("%v is read as %v", by, again)
		}
		single := by.appendValue(nil, of, &b.Columns[0], 0)
		got := any(string(single))
		if by.result(of).width() > 0 {
			got = integer(single)
		}
		if got != c.want {
			t.Errorf("%s of %s: %v (%q), want %v", c.by, c.value, got, single, c.want)
		}
		b.Release()
	}
	for _, by := range []string{"day(n)", "week(at)", "bucket(n)", "bucket(0, n)", "day(3, at)", "truncate(2, at)", "list", "nothing", "f", "hour(d)"} {
		if _, err := ParseParts(by, schema.MustParse("n:int64,at:timestamp,list:list<int64>,f:float64,d:date32")); err == nil {
			t.Errorf("%s is taken", by)
		}
	}
}

func TestBoundsHoldAllValues(t *testing.T) {
	long := bytes.Repeat([]byte{0xff}, 20)
	for _, c := range []struct {
		of                        typ
		least, most, lower, upper string
	}{
		{typ{Name: "string"}, "a", "b", "a", "b"},
		{typ{Name: "string"}, "abcdefghijklmnopqr", "abcdefghijklmnopqr", "abcdefghijklmnop", "abcdefghijklmnoq"},
		{typ{Name: "string"}, "a", "abcdefghijklmno\U0010ffffqr", "a", "abcdefghijklmnp"},
		{typ{Name: "string"}, "a", "abcdefghijklmno\ud7ffqr", "a", "abcdefghijklmno\ue000"},
		{typ{Name: "binary"}, "\x00", string(append([]byte{1}, long...)), "\x00", "\x02"},
		{typ{Name: "binary"}, string(long), string(long), string(long[:16]), ""},
		{typ{Name: "float"}, "\x00\x00\x00\x00", "\x00\x00\x00\x80", "\x00\x00\x00\x80", "\x00\x00\x00\x00"},
		{typ{Name: "double"}, "\x00\x00\x00\x00\x00\x00\xf8\x7f", "\x00\x00\x00\x00\x00\x00\xf8\x7f", "", ""},
		{typ{Name: decimalType, Precision: 9}, "\xff\xff\xff\xff", "\x80\x00\x00\x00", "\xff", "\x00\x80"},
		{typ{Name: decimalType, Precision: 20}, "\xff\xff\xff\xff\xff\xff\xff\xff\x00", "\x00\x00\x00\x00\x00\x00\x00\x00\x05", "\xff\x00", "\x05"},
	} {
		lower, upper := c.of.bounds([]byte(c.least), []byte(c.most))
		if string(lower) != c.lower || string(upper) != c.upper {
			t.Errorf("%s from %q to %q: %q to %q, want %q to %q", c.of, c.least, c.most, lower, upper, c.lower, c.upper)
		}
	}
}
