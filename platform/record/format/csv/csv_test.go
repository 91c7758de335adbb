package csv

import (
	"bytes"
	stdcsv "encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func decodeOne(t *testing.T, columns, row string, o format.Options) (string, error) {
	t.Helper()
	s := schema.MustParse(columns)
	d, err := NewDecoder(s, o)
	if err != nil {
		return "", err
	}
	b := batch.NewBuilder(s)
	if err := d.Decode(b, &format.Record{Value: []byte(row)}); err != nil {
		if b.Column(0).Len() != 0 {
			t.Errorf("after %v column 0 holds a value", err)
		}
		return "", err
	}
	b.EndRow(batch.NoTime)
	o.Header = ""
	e, err := NewEncoder(s, o)
	if err != nil {
		t.Fatal(err)
	}
	return string(e.Append(nil, b.Rows.Columns(), 0)), nil
}

func TestRowsBecomeColumns(t *testing.T) {
	for _, c := range []struct {
		name, columns, row, want string
		o                        format.Options
	}{
		{"every type", "b:bool,i:int64,f:float64,d:decimal(9,2),s:utf8,x:binary,day:date32,at:timestamp", "true,-5,1.5,2.5,hello,AAEC,2001-02-28,2001-01-01T00:47:00Z\r\n", "true,-5,1.5,2.50,hello,AAEC,2001-02-28,2001-01-01T00:47:00Z", format.Options{}},
		{"an empty field is null", "a:int32?,s:utf8?", ",", ",", format.Options{}},
		{"an empty field in quotes is empty text", "a:int32?,s:utf8?", `,""`, `,""`, format.Options{}},
		{"empty text where null may not be", "s:utf8,a:int32", ",1", `"",1`, format.Options{}},
		{"another null text", "s:utf8?,t:utf8?,a:int32?", `NA,"NA",NA`, `NA,"NA",NA`, format.Options{Null: "NA"}},
		{"quotes, delimiters and line ends in quotes", "a:utf8,b:utf8", "\"x,\"\"y\"\"\",\"1\n2\"", "\"x,\"\"y\"\"\",\"1\n2\"", format.Options{}},
		{"another delimiter", "a:utf8,b:int32", "x,y;2", "x,y;2", format.Options{Delimiter: ";"}},
		{"columns by header", "a:int32,b:int32,c:int32?", "2,9,1", "1,2,", format.Options{Header: "b,x,a"}},
		{"PostgreSQL's booleans", "a:bool,b:bool", "t,f", "true,false", format.Options{}},
		{"a null in quotes, by choice", "a:int32?,s:utf8?,b:bool?", `"","",""`, `,"",`, format.Options{NullGiven: true}},
		{"dates as spreadsheets write them", "a:date32,b:date32", "2024/1/5,2024/12/31", "2024-01-05,2024-12-31", format.Options{}},
		{"times as spreadsheets write them", "a:datetime,b:datetime,c:timestamp,d:datetime,e:datetime", "2024/1/5 9:05,2024-12-31 9:05:07,2024/12/31 10:00Z,2024-12-31 10:05,2024-1-5 1:30:15", "2024-01-05T09:05:00,2024-12-31T09:05:07,2024-12-31T10:00:00Z,2024-12-31T10:05:00,2024-01-05T01:30:15", format.Options{}},
		{"dates with the day first", "a:date32,b:datetime,c:timestamp", "5.1.2024,31/12/2024 9:05,2024-12-31T10:00:00Z", "2024-01-05,2024-12-31T09:05:00,2024-12-31T10:00:00Z", format.Options{Dates: "dmy"}},
		{"dates with the month first", "a:date32,b:date32", "1/5/2024,12-31-2024", "2024-01-05,2024-12-31", format.Options{Dates: "mdy"}},
		{"a 12-hour clock", "a:datetime,b:datetime,c:datetime", "3/4/2024 12:05 AM,3/4/2024 12:05:01 PM,3/4/2024 1:05pm", "2024-03-04T00:05:00,2024-03-04T12:05:01,2024-03-04T13:05:00", format.Options{Dates: "mdy"}},
		{"padded thousands", "a:float64,b:int32", `000.123,5;001.234`, "123.5;1234", format.Options{Delimiter: ";", Decimal: ","}},
		{"a decimal comma, and points between thousands", "a:float64,b:decimal(9,2),c:int32", `"1.234.567,5";"-0,25";1.234`, "1.2345675e+06;-0.25;1234", format.Options{Delimiter: ";", Decimal: ","}},
		{"a point where tabs separate the fields", "a:float64,b:utf8", "1.234\tx", "1.234\tx", format.Options{Delimiter: "\t", DelimiterFound: true}},
		{"times in a unit, or as text all the same", "a:timestamp,b:timestamp", "1000,1970-01-01T00:00:01Z", "1970-01-01T00:00:01Z,1970-01-01T00:00:01Z", format.Options{TimeUnit: format.Millis}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := decodeOne(t, c.columns, c.row, c.o)
			if err != nil || got != c.want {
				t.Errorf("got  %q (%v)\nwant %q", got, err, c.want)
			}
		})
	}
}

func TestRefusalsNameColumnAndWhatWasFound(t *testing.T) {
	for _, c := range []struct {
		name, columns, row, want string
		o                        format.Options
	}{
		{"a word where an integer belongs", "a:int32,b:int32", "1,x", `column "b": "x" is not a number (byte 2)`, format.Options{}},
		{"too large", "a:int8", "128", `column "a": 128 is out of range for int8 (byte 0)`, format.Options{}},
		{"null where none may be", "a:int8", "", `column "a": is null, but the column is not nullable (byte 0)`, format.Options{}},
		{"a reordered header", "a:int8?,b:utf8", `b,a`, `column "a": "b" is not a number; the line may be a repeated header (byte 0)`, format.Options{}},
		{"a repeated header", "a:int8?", `a`, `column "a": "a" is not a number; the line may be a repeated header (byte 0)`, format.Options{}},
		{"an empty field in quotes where a number belongs", "a:int8?", `""`, `column "a": "" is not a number; to read it as NULL, set the null option to "" (byte 0)`, format.Options{}},
		{"a number that may be a thousand", "a:float64,b:int8", `1.234;5`, `column "a": "1.234" is ambiguous in a semicolon-separated file, because its separator could be a decimal or a thousands separator: set decimal_separator to "." or "," (byte 0)`, format.Options{Delimiter: ";", DelimiterFound: true}},
		{"a decimal comma that nobody announced", "a:float64,b:int8", `1,5;5`, `column "a": expected float64, got "1,5"; if it uses another decimal separator, set decimal_separator to "," or "." (byte 0)`, format.Options{Delimiter: ";"}},
		{"a date of which it is not known what comes first", "a:date32", "05/01/2024", `column "a": "05/01/2024" is ambiguous; if the day comes first, set date_order to dmy; if the month comes first, set it to mdy (byte 0)`, format.Options{}},
		{"a date that is none in its order", "a:date32", "12/31/2024", `column "a": "12/31/2024" is not a date such as 2006-01-02 (byte 0)`, format.Options{Dates: "dmy"}},
		{"too few fields", "a:int8,b:int8", "1", `has only 1 of 2 fields (byte 1)`, format.Options{}},
		{"a fraction with the other separator", "a:float64", "0.123", `column "a": "0.123" is not a number with the decimal separator "," (byte 0)`, format.Options{Decimal: ","}},
		{"an underscore in a number", "a:float64", "1_0", `column "a": expected float64, got "1_0" (byte 0)`, format.Options{}},
		{"too many fields", "a:int8", "1,2", `has too many fields, expected 1 (byte 2)`, format.Options{}},
		{"an open quote", "a:utf8", `"x`, `unterminated quoted field (byte 2)`, format.Options{}},
		{"text behind a quote", "a:utf8", `"x"y`, `unexpected text after a closing quote (byte 3)`, format.Options{}},
		{"a quote within", "a:utf8", `x"y`, `unexpected quote in an unquoted field: enclose the field in quotes and double the quote (byte 1)`, format.Options{}},
		{"two rows", "a:utf8", "x\ny", `unexpected line break outside quotes: a record must contain exactly one row (byte 1)`, format.Options{}},
		{"an integer time without a unit", "a:timestamp", "1000", `column "a": "1000" is not an RFC 3339 timestamp such as 2006-01-02T15:04:05Z (byte 0)`, format.Options{}},
		{"a nested column", "a:list<int32>", "", `column "a" has type list<int32>, which CSV does not support; use format json`, format.Options{}},
		{"a header without a needed column", "a:int32,b:int32", "", `column "b" is not nullable, but it is missing from the header; the header's fields are a`, format.Options{Header: "a"}},
		{"a header with a column twice", "a:int32", "", `the header contains column "a" twice; rename one of the two fields`, format.Options{Header: "a,a"}},
		{"a delimiter of two characters", "a:int32", "", `invalid delimiter "||": expected a single character other than a quote or line break`, format.Options{Delimiter: "||"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := decodeOne(t, c.columns, c.row, c.o)
			if err == nil {
				t.Fatalf("decoded as %q", got)
			}
			if err.Error() != c.want {
				t.Errorf("got  %s\nwant %s", err, c.want)
			}
		})
	}
}

// cut takes a text apart, given in pieces of some bytes.
func cut(whole string, piece int) []string {
	text := []byte(whole)
	var rows []string
	c := Cutter{Delimiter: ',', End: '\n'}
	for start, end := 0, 0; start < len(text); {
		n := c.Cut(text[start:end], end == len(text))
		if n == 0 {
			end = min(end+piece, len(text))
			continue
		}
		if row := strings.TrimRight(string(text[start:start+n]), "\r\n"); row != "" {
			rows = append(rows, row)
		}
		start += n
	}
	return rows
}

func TestFilesAreCutIntoRowsWhateverThePieces(t *testing.T) {
	text := "a,b\r\n\n1,\"x\ny\"\n\"\"\"\n\",2\n3,4"
	want := []string{"a,b", "1,\"x\ny\"", "\"\"\"\n\",2", "3,4"}
	for piece := 1; piece < 40; piece++ {
		if got := cut(text, piece); !slices.Equal(got, want) {
			t.Errorf("pieces of %d: %q", piece, got)
		}
	}
}

func TestAStrayQuoteCostsItsRow(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"within a field", "1,5\" pipe\n2,b\n", []string{"1,5\" pipe", "2,b"}},
		{"two in one row", "1,5\" and 6\"\n2,b\n", []string{"1,5\" and 6\"", "2,b"}},
		{"at the beginning of a field, never closed", "1,\"pipe\n2,b\n3,c\n", []string{"1,\"pipe", "2,b", "3,c"}},
		{"text behind the closing quote", "1,\"5\" pipe\n2,b\n", []string{"1,\"5\" pipe", "2,b"}},
		{"not closed, and a good field in quotes later", "1,\"pipe\n2,b\n3,\"c\nd\"\n4,e", []string{"1,\"pipe", "2,b", "3,\"c\nd\"", "4,e"}},
		{"in the last row", "1,a\n2,\"b", []string{"1,a", "2,\"b"}},
	} {
		for piece := 1; piece < 20; piece++ {
			if got := cut(c.text, piece); !slices.Equal(got, c.want) {
				t.Errorf("%s, pieces of %d:\ngot  %q\nwant %q", c.name, piece, got, c.want)
			}
		}
	}
}

// If rows were read again for every piece, or for every open quote before them, this
// would take minutes.
func TestRowsAreNotReadAgainAndAgain(t *testing.T) {
	begin := time.Now()
	for _, c := range [][3]string{
		{"\"", "word\n", "\",1\n"}, {"", "1,\"x\n", ""}, {"", "1,\"\"x\n", ""}, {"", "\"\"\"x\n", ""}, {"1", ",\"x\"", ""},
	} {
		cut(c[0]+strings.Repeat(c[1], 600_000)+c[2], 16)
	}
	if took := time.Since(begin); took > 20*time.Second {
		t.Errorf("it took %v", took)
	}
}

// FuzzRowsAgreeWithTheStandardLibrary cuts and reads a text of two columns both ways.
func FuzzRowsAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"a,b\n", "\"x,\"\"y\"\"\",\"1\n2\"\n", ",\n\n,", "a\n", "\"a\"b,c", "a,b,c", "x,\"", "a\r,b\r\n", `a,5"`} {
		f.Add(s)
	}
	s, inchMark := schema.MustParse("a:utf8,b:utf8"), regexp.MustCompile(`[0-9]"`)
	f.Fuzz(func(t *testing.T, text string) {
		if strings.ContainsAny(text, "\r") || !isText(text) {
			return // encoding/csv turns \r\n within quotes into \n, which loses bytes
		}
		r := stdcsv.NewReader(strings.NewReader(text))
		r.FieldsPerRecord = -1
		want, wantErr := r.ReadAll()
		if errors.Is(wantErr, stdcsv.ErrBareQuote) && inchMark.MatchString(text) {
			return // encoding/csv rejects 5" nail
		}
		for i, row := range want {
			for len(row) > 2 && strings.Trim(row[len(row)-1], " \t") == "" {
				row = row[:len(row)-1]
			}
			if want[i] = row; len(row) != 2 {
				wantErr = stdcsv.ErrFieldCount
			}
		}
		d, err := NewDecoder(s, format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(s)
		var got [][]string
		var gotErr error
		for _, row := range cut(text, 64) {
			if gotErr = d.Decode(b, &format.Record{Value: []byte(row)}); gotErr != nil {
				break
			}
			b.EndRow(batch.NoTime)
			cols := b.Rows.Columns()
			n := b.Len() - 1
			got = append(got, []string{string(cols[0].BytesAt(n)), string(cols[1].BytesAt(n))})
		}
		if (gotErr == nil) != (wantErr == nil) {
			t.Fatalf("%q: error %v, encoding/csv says %v", text, gotErr, wantErr)
		}
		if wantErr == nil && !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("%q: %q, want %q", text, got, want)
		}
	})
}

// Spreadsheets take more than such texts for formulas, but none that begins otherwise.
func TestTextStaysTextInSpreadsheetsByChoice(t *testing.T) {
	s := schema.MustParse("name:utf8,n:int32")
	for _, c := range []struct {
		o    format.Options
		want string
	}{
		{format.Options{}, "name,n\n=1+1,-5\n@x,-5\na=b,-5\n+49 30,-5\n"},
		{format.Options{Spreadsheet: true}, "\ufeffname,n\n\"'=1+1\",-5\n\"'@x\",-5\na=b,-5\n\"'+49 30\",-5\n"},
	} {
		e, err := NewEncoder(s, c.o)
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(s)
		got := append(e.AppendHeader(nil), '\n')
		for i, text := range []string{"=1+1", "@x", "a=b", "+49 30"} {
			b.Column(0).AppendString(text)
			b.Column(1).AppendInt32(-5)
			b.EndRow(batch.NoTime)
			got = append(e.Append(got, b.Rows.Columns(), i), '\n')
		}
		if string(got) != c.want {
			t.Errorf("got  %q\nwant %q", got, c.want)
		}
	}
}

func isText(s string) bool { return bytes.Equal([]byte(strings.ToValidUTF8(s, "")), []byte(s)) }

func TestDecodingAndEncodingAllocateNothingPerRecord(t *testing.T) {
	s := schema.MustParse("a:int32,s:utf8?,f:float64,at:timestamp")
	d, err := NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	e, err := NewEncoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(s)
	rec := &format.Record{Value: []byte(`7,"x""y",2.5,2001-01-01T00:47:00Z`)}
	other := &format.Record{Value: []byte(`2001-01-01T00:47:00Z;;7;2.5;"x""y"`), Headers: map[string][]byte{HeaderField: []byte("at;more;a;f;s")}}
	third := &format.Record{Value: rec.Value, Headers: map[string][]byte{HeaderField: []byte("a,s,f,at")}}
	var out []byte
	per := testing.AllocsPerRun(100, func() {
		b.Reset()
		out = out[:0]
		for i := range 100 {
			if err := d.Decode(b, []*format.Record{rec, other, third}[i%3]); err != nil {
				t.Fatal(err)
			}
			b.EndRow(batch.NoTime)
		}
		for i := range 100 {
			out = e.Append(out, b.Rows.Columns(), i)
		}
	})
	if per >= 1 {
		t.Errorf("%v allocations a hundred records", per)
	}
	for i, row := range bytes.Split(out, []byte("Z")) {
		if want := `7,"x""y",2.5,2001-01-01T00:47:00`; i < 100 && string(row) != want {
			t.Fatalf("row %d: %s, want %s", i, row, want)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	s := schema.MustParse("departure:timestamp,origin:utf8,destination:utf8,delay:int32,distance:int32")
	d, err := NewDecoder(s, format.Options{})
	if err != nil {
		b.Fatal(err)
	}
	row := []byte("2001-01-01T00:47:00Z,DTW,LAS,66,1750")
	builder := batch.NewBuilder(s)
	b.SetBytes(int64(len(row)))
	b.ReportAllocs()
	for b.Loop() {
		if err := d.Decode(builder, &format.Record{Value: row}); err != nil {
			b.Fatal(err)
		}
		builder.EndRow(batch.NoTime)
		if builder.Len() == 1024 {
			builder.Reset()
		}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "records/s")
}
