package json

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

// decodeOne decodes a record and writes it back, which shows every column.
func decodeOne(t *testing.T, columns, record string, o format.Options) (string, error) {
	t.Helper()
	s := schema.MustParse(columns)
	d, err := NewDecoder(s, o)
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(s)
	if err := d.Decode(b, &format.Record{Value: []byte(record)}); err != nil {
		for i := range s.Fields {
			if n := b.Column(i).Len(); n != 0 {
				t.Errorf("after %v column %d holds %d values", err, i, n)
			}
		}
		return "", err
	}
	b.EndRow(batch.NoTime)
	return string(NewEncoder(s).Append(nil, b.Rows.Columns(), 0)), nil
}

func TestRecordsBecomeColumns(t *testing.T) {
	const all = "b:bool?,i8:int8?,i16:int16?,i32:int32?,i64:int64?,f32:float32?,f64:float64?,d:decimal(20,4)?,s:utf8?,x:binary?,day:date32?,at:timestamp?"
	for _, c := range []struct {
		name, columns, record, want string
		o                           format.Options
	}{
		{"every scalar type", all,
			`{"b":true,"i8":-128,"i16":32767,"i32":-2147483648,"i64":9223372036854775807,"f32":1.5,"f64":-2.5e-3,"d":1234567890123456.7891,"s":"x","x":"AAEC","day":"2001-02-28","at":"2001-01-01T00:47:00Z"}`,
			`{"b":true,"i8":-128,"i16":32767,"i32":-2147483648,"i64":9223372036854775807,"f32":1.5,"f64":-0.0025,"d":1234567890123456.7891,"s":"x","x":"AAEC","day":"2001-02-28","at":"2001-01-01T00:47:00Z"}`, format.Options{}},
		{"missing fields are null", all, `{}`,
			`{"b":null,"i8":null,"i16":null,"i32":null,"i64":null,"f32":null,"f64":null,"d":null,"s":null,"x":null,"day":null,"at":null}`, format.Options{}},
		{"order and blanks do not matter", "a:int32,b:int32", " { \"b\" : 2 ,\n\t\"a\" : 1 } \r\n", `{"a":1,"b":2}`, format.Options{}},
		{"unknown fields are skipped whatever they hold", "a:int32", `{"x":{"y":[1,{"z":"\u0000\""},null,true,-1.5e+9]},"a":1,"":[]}`, `{"a":1}`, format.Options{}},
		{"of equal names the last wins", "a:int32,b:utf8?", `{"a":1,"b":"x","a":2,"b":null,"a":3}`, `{"a":3,"b":null}`, format.Options{}},
		{"of equal names in a struct the last wins", "a:struct<b:int32,c:int32?>", `{"a":{"b":1,"b":2},"a":{"b":3,"c":4,"b":5}}`, `{"a":{"b":5,"c":4}}`, format.Options{}},
		{"of equal keys in a map the last wins", "m:map<utf8,int32>", `{"m":{"x":1,"y":2,"x":3}}`, `{"m":{"x":3,"y":2}}`, format.Options{}},
		{"a name may be escaped", "\x60naïve\x60:int32", `{"na\u00efve":7}`, `{"naïve":7}`, format.Options{}},
		{"escapes", "s:utf8", `{"s":"\"\\\/\b\f\n\r\t\u0041\u00e9\u20ac"}`, "{\"s\":\"\\\"\\\\/\\u0008\\u000c\\n\\r\\tAé€\"}", format.Options{}},
		{"surrogate pairs", "s:utf8", `{"s":"\ud83d\ude00 \uD834\uDD1E"}`, `{"s":"😀 𝄞"}`, format.Options{}},
		{"lone surrogates are replaced", "s:utf8", `{"s":"\ud83d x \ude00\ud83d\u0041"}`, "{\"s\":\"\ufffd x \ufffd\ufffdA\"}", format.Options{}},
		{"long strings cross words", "s:utf8", `{"s":"0123456789abcdefé0123456789\n0123456789"}`, `{"s":"0123456789abcdefé0123456789\n0123456789"}`, format.Options{}},
		{"integers written with exponent", "a:int64,b:int8", `{"a":12.50e1,"b":-1.0}`, `{"a":125,"b":-1}`, format.Options{}},
		{"decimals keep what floats would round", "d:decimal(38,18)", `{"d":12345678901234567890.123456789012345678}`, `{"d":12345678901234567890.123456789012345678}`, format.Options{}},
		{"decimals may be strings", "d:decimal(9,2)", `{"d":"-0.10"}`, `{"d":-0.10}`, format.Options{}},
		{"numbers in quotes, as protobuf writes them", "a:int64,b:int8?,f:float64,g:float32", `{"a":"9007199254740993","b":"-1.0","f":"1.5e3","g":"-0.5"}`, `{"a":9007199254740993,"b":-1,"f":1500,"g":-0.5}`, format.Options{}},
		{"a string that stands for null where no text belongs", "a:int32?,b:bool?,t:timestamp?,s:utf8?", `{"a":"","b":"","t":"","s":""}`, `{"a":null,"b":null,"t":null,"s":""}`, format.Options{NullGiven: true}},
		{"numbers that JSON has not", "f:float64,g:float32", `{"f":"NaN","g":"-Infinity"}`, `{"f":null,"g":null}`, format.Options{}},
		{"a count of time in quotes", "a:timestamp,b:timestamp", `{"a":"1517461200123","b":"2018-02-01T06:00:00.123+0100"}`, `{"a":"2018-02-01T05:00:00.123Z","b":"2018-02-01T05:00:00.123Z"}`, format.Options{TimeUnit: format.Millis}},
		{"times finer than a microsecond are cut", "a:timestamp", `{"a":1797611424.1173978}`, `{"a":"2026-12-18T16:30:24.117397Z"}`, format.Options{TimeUnit: format.Seconds}},
		{"times in a declared unit", "a:timestamp,b:timestamp", `{"a":1517461200123,"b":"2018-02-01T05:00:00.123+00:00"}`, `{"a":"2018-02-01T05:00:00.123Z","b":"2018-02-01T05:00:00.123Z"}`, format.Options{TimeUnit: format.Millis}},
		{"seconds with a fraction", "a:timestamp", `{"a":1517461200.123456}`, `{"a":"2018-02-01T05:00:00.123456Z"}`, format.Options{TimeUnit: format.Seconds}},
		{"nested columns", "o:struct<id:int64,lines:list<struct<sku:utf8,n:int32?>>>,tags:list<utf8?>?,m:map<utf8,list<int32>>",
			`{"tags":["a",null,"b"],"m":{"x":[1,2],"y":[]},"o":{"lines":[{"sku":"p","n":1},{"n":null,"sku":"q"},{"sku":"r"}],"id":9}}`,
			`{"o":{"id":9,"lines":[{"sku":"p","n":1},{"sku":"q","n":null},{"sku":"r","n":null}]},"tags":["a",null,"b"],"m":{"x":[1,2],"y":[]}}`, format.Options{}},
		{"map keys of other types", "m:map<int32,bool>,n:map<date32,map<decimal(5,2),utf8>>", `{"m":{"-1":true},"n":{"2001-02-03":{"1.5":"x"}}}`, `{"m":{"-1":true},"n":{"2001-02-03":{"1.50":"x"}}}`, format.Options{}},
		{"a map longer than one looks at key by key", "m:map<utf8,int32>", longMap(100), longMap(100), format.Options{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := decodeOne(t, c.columns, c.record, c.o)
			if err != nil || got != c.want {
				t.Errorf("got  %s (%v)\nwant %s", got, err, c.want)
			}
		})
	}
}

func longMap(n int) string {
	var b strings.Builder
	b.WriteString(`{"m":{`)
	for i := range n {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(`"k` + strings.Repeat("x", i) + `":1`)
	}
	return b.String() + "}}"
}

func TestRefusalsNameColumnAndWhatWasFound(t *testing.T) {
	for _, c := range []struct{ name, columns, record, want string }{
		{"a string where an integer belongs", "delay:int32", `{"delay":"late"}`, `column "delay": expected int32, got the string "late" (byte 9)`},
		{"an empty string where a number belongs", "a:int32?", `{"a":""}`, `column "a": expected int32, got the string ""; to read it as NULL, set the null option to "" (byte 5)`},
		{"a number with a word in quotes", "f:float64", `{"f":"12 kg"}`, `column "f": expected float64, got the string "12 kg" (byte 5)`},
		{"a number in quotes that is too large", "a:int8", `{"a":"128"}`, `column "a": 128 is out of range for int8 (byte 5)`},
		{"infinity where an integer belongs", "a:int64", `{"a":"Infinity"}`, `column "a": expected int64, got the string "Infinity" (byte 5)`},
		{"an object where text belongs", "s:utf8", `{"s":{"a":1}}`, `column "s": expected utf8, got the object {"a":1} (byte 5)`},
		{"a number where a boolean belongs", "b:bool", `{"b":1}`, `column "b": expected bool, got the number 1 (byte 5)`},
		{"a boolean where a time belongs", "t:timestamp", `{"t":true}`, `column "t": expected timestamp, got the boolean true (byte 5)`},
		{"too large for the type", "a:int8", `{"a":128}`, `column "a": 128 is out of range for int8 (byte 5)`},
		{"too large for 64 bits", "a:int64", `{"a":9223372036854775808}`, `column "a": 9223372036854775808 is out of range (byte 5)`},
		{"a fraction in an integer", "a:int64", `{"a":1.5}`, `column "a": 1.5 is not an integer (byte 5)`},
		{"a float beyond its range", "a:float64", `{"a":1e400}`, `column "a": 1e400 is out of range for float64 (byte 5)`},
		{"a decimal that is no number", "a:decimal(5,2)", `{"a":"x"}`, `column "a": x is not a number (the column type is decimal(5,2)) (byte 5)`},
		{"an integer time without a unit", "a:timestamp", `{"a":15}`, `column "a": is the number 15, which cannot be read as a timestamp without a time unit: set time_unit to s, ms, us or ns (byte 5)`},
		{"a time without a zone", "a:timestamp", `{"a":"2001-01-01T00:00:00"}`, `column "a": "2001-01-01T00:00:00" has no time zone: add Z or an offset such as +02:00 (byte 5)`},
		{"text that is not UTF-8", "a:utf8", "{\"a\":\"\xff\"}", `column "a": is not valid UTF-8: save the data as UTF-8, or set encoding to its actual encoding, such as windows-1252 (byte 5)`},
		{"text that is not Base64", "a:binary", `{"a":"!"}`, `column "a": "!" is not valid Base64 (byte 5)`},
		{"null where none may be", "a:int32", `{"a":null}`, `column "a": is null, but the column is not nullable (byte 5)`},
		{"a missing field that may not be", "a:int32,b:int32", `{"a":1}`, `column "b": is missing, but the column is not nullable (byte 7)`},
		{"a place within a nested column", "o:struct<l:list<struct<n:int32>>>", `{"o":{"l":[{"n":1},{"n":"x"}]}}`, `column "o.l[].n": expected int32, got the string "x" (byte 24)`},
		{"a map key of the wrong type", "m:map<int32,int32>", `{"m":{"x":1}}`, `column "m{key}": expected a map key of type int32, got "x" (byte 10)`},
		{"a list as the record", "a:int32", `[1]`, `expected a JSON object, got the array (byte 0)`},
		{"nothing as the record", "a:int32", ``, `invalid JSON: expected a value, got the end of the record (byte 0)`},
		{"something behind the record", "a:int32", `{"a":1}{`, `invalid JSON: expected the end of the record, got '{' (byte 7)`},
		{"a leading zero", "a:int32", `{"a":01}`, `invalid JSON: expected a comma or }, got '1' (byte 6)`},
		{"a cut escape", "a:utf8", `{"a":"\u12"}`, `invalid JSON: expected an escape sequence such as \n or \u00e9, got '\\' (byte 6)`},
		{"a line end in a string", "a:utf8", "{\"a\":\"x\ny\"}", `invalid JSON: expected an escaped control character, got '\n' (byte 7)`},
		{"a trailing comma", "a:int32", `{"a":1,}`, `invalid JSON: expected a quoted field name, got '}' (byte 7)`},
		{"a long value is cut in the message", "a:int32", `{"a":"` + strings.Repeat("é", 40) + `"}`, `column "a": expected int32, got the string "` + strings.Repeat("é", 19) + `… (byte 5)`},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := decodeOne(t, c.columns, c.record, format.Options{})
			if err == nil {
				t.Fatalf("decoded as %s", got)
			}
			if err.Error() != c.want {
				t.Errorf("got  %s\nwant %s", err, c.want)
			}
		})
	}
}

func TestDeepNestingIsRefusedWithItsLimit(t *testing.T) {
	deep := `{"x":` + strings.Repeat("[", 100000) + strings.Repeat("]", 100000) + `}`
	_, err := decodeOne(t, "a:int32?", deep, format.Options{})
	if err == nil || !strings.Contains(err.Error(), "nested more than 512 levels") {
		t.Errorf("got %v", err)
	}
}

func TestARecordWithoutAValueIsRefused(t *testing.T) {
	s := schema.MustParse("a:int32?")
	d, err := NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Decode(batch.NewBuilder(s), &format.Record{}); err == nil {
		t.Error("a nil value was decoded")
	}
}

func TestOneDecoderServesTwoBuildersInTurn(t *testing.T) {
	s := schema.MustParse("a:int32,l:list<int32>")
	d, err := NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	one, two := batch.NewBuilder(s), batch.NewBuilder(s)
	for i, b := range []*batch.Builder{one, two, one} {
		if err := d.Decode(b, &format.Record{Value: []byte(`{"a":` + string(rune('1'+i)) + `,"l":[7]}`)}); err != nil {
			t.Fatal(err)
		}
		b.EndRow(batch.NoTime)
	}
	e := NewEncoder(s)
	if got := string(e.Append(nil, one.Rows.Columns(), 0)) + string(e.Append(nil, one.Rows.Columns(), 1)) + string(e.Append(nil, two.Rows.Columns(), 0)); got != `{"a":1,"l":[7]}{"a":3,"l":[7]}{"a":2,"l":[7]}` {
		t.Error(got)
	}
}

func TestAnUnknownTimeUnitIsRefused(t *testing.T) {
	if _, err := NewDecoder(schema.MustParse("a:timestamp"), format.Options{TimeUnit: "hours"}); err == nil {
		t.Error("accepted")
	}
}

func TestAMemberIsFoundWithoutDecodingTheRest(t *testing.T) {
	for _, c := range []struct {
		record, want string
		ok           bool
	}{
		{`{"a":{"origin":"no"},"origin":"DTW"}`, "DTW", true},
		{`{"origin":12.50 ,"b":1}`, "12.50", true},
		{`{"origin":"a","origin":"b\n"}`, "b\n", true},
		{`{"origin":null}`, "", false},
		{`{}`, "", false},
		{`{"origin":{"x":1}}`, `{"x":1}`, true},
	} {
		f := NewFinder("origin")
		got, ok, err := f.Find([]byte(c.record))
		if err != nil || ok != c.ok || string(got) != c.want {
			t.Errorf("%s: %q %t %v", c.record, got, ok, err)
		}
	}
	for record, want := range map[string]string{
		`{"a":{"b":{"c":"x\u00e9"}},"b":{"c":1}}`:       "xé",
		`{"a":{"b":{"c":1},"b":{"c":2}}}`:               "2",
		`{"a":{"b":{"c":1}},"a":{"b":{}}}`:              "",
		`{"a":{"b":{"c":1}},"a":"{\"b\":{\"c\":2}}"}`:   "",
		`{"a":{"b":{"c":1,"d":[{"c":3}]},"x":{"c":4}}}`: "1",
		`{"a":[{"b":{"c":1}}]}`:                         "",
		`{"a":{"b":{"c":null}}}`:                        "",
	} {
		got, ok, err := NewFinder("a", "b", "c").Find([]byte(record))
		if err != nil || ok != (want != "") || string(got) != want {
			t.Errorf("a.b.c of %s: %q %t %v", record, got, ok, err)
		}
	}
	for _, bad := range []string{`[]`, `{"origin":1`, `{"origin":1}x`, ``} {
		if _, _, err := NewFinder("origin").Find([]byte(bad)); err == nil {
			t.Errorf("%s: no error", bad)
		}
	}
}
