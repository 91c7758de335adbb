package textfile

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
)

// pieces returns a text a few bytes at a time, with a pause between the pieces.
type pieces struct {
	text   string
	size   int
	steady bool // there are no pauses
	pause  bool
}

var errPause = errors.New("nothing yet")

func (p *pieces) Read(b []byte) (int, error) {
	if p.pause = !p.pause && !p.steady; p.pause {
		return 0, errPause
	}
	if p.text == "" {
		return 0, io.EOF
	}
	n := copy(b[:min(len(b), p.size)], p.text)
	p.text = p.text[n:]
	return n, nil
}

// readAll returns each record as NUMBER:TEXT, and the reader's position after it.
func readAll(t *testing.T, r *Reader) (records []string, positions [][2]int64) {
	t.Helper()
	for {
		rec, err := r.Next()
		switch {
		case errors.Is(err, errPause):
			continue
		case errors.Is(err, io.EOF):
			return records, positions
		case err != nil:
			t.Fatal(err)
		}
		text := fmt.Sprintf("%d:%s", rec.Number, rec.Value)
		if rec.Err != nil {
			text += " (" + rec.Err.Error() + ")"
		}
		records = append(records, text)
		offset, number := r.Position()
		positions = append(positions, [2]int64{offset, number})
	}
}

func open(t *testing.T, in io.Reader, o Options) *Reader {
	t.Helper()
	r, err := New(in, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func little(text string) string {
	var b strings.Builder
	for _, u := range utf16.Encode([]rune(text)) {
		b.WriteByte(byte(u))
		b.WriteByte(byte(u >> 8))
	}
	return b.String()
}

func big(text string) string {
	b := []byte(little(text))
	for i := 0; i < len(b); i += 2 {
		b[i], b[i+1] = b[i+1], b[i]
	}
	return string(b)
}

var people = schema.MustParse("id:int64,name:utf8,size:int32?")

func TestCommonFileVariantsAreRead(t *testing.T) {
	rows := []string{"2:1,Ada,5", "3:2,Zoë,"}
	lines := []string{`1:{"id":1}`, `2:{"id":2,"name":"Zoë"}`}
	const csv, json = "id,name,size\n1,Ada,5\n2,Zoë,\n", "{\"id\":1}\n{\"id\":2,\"name\":\"Zoë\"}\n"
	mac := func(text string) string { return strings.ReplaceAll(text, "\n", "\r") }
	for _, c := range []struct {
		name, kind, text string
		want             []string
	}{
		{"rows", "csv", csv, rows},
		{"rows with a byte-order mark", "csv", "\ufeff" + csv, rows},
		{"rows in UTF-16", "csv", little("\ufeff" + csv), rows},
		{"rows in UTF-16, the other way round", "csv", big("\ufeff" + csv), rows},
		{"rows in UTF-16 without a mark", "csv", little(csv), rows},
		{"rows with line ends of Windows", "csv", strings.ReplaceAll(csv, "\n", "\r\n"), rows},
		{"rows with line ends that were converted twice", "csv", strings.ReplaceAll(csv, "\n", "\r\r\n"), rows},
		{"rows with line ends of old Macs", "csv", mac(csv), rows},
		{"rows without the last line end", "csv", strings.TrimSuffix(csv, "\n"), rows},
		{"rows with semicolons", "csv", strings.ReplaceAll(csv, ",", ";"), []string{"2:1;Ada;5", "3:2;Zoë;"}},
		{"rows below a line for Excel", "csv", "sep=;\r\nid;name;size\r\n1;A,B;5\r\n", []string{"3:1;A,B;5"}},
		{"rows with line ends of old Macs, and a final line feed", "csv", strings.TrimSuffix(mac(csv), "\r") + "\n", rows},
		{"rows with line ends of old Macs, and an appended row", "csv", "id,name,size\r1,a,5\r2,b,\"6\"\n3,c,7\n", []string{"2:1,a,5", `3:2,b,"6"`, "4:3,c,7"}},
		{"rows with line ends of old Macs, and others within a field", "csv", "id,name,size\r1,\"a\nb\",5\r2,Zoë,\r", []string{"2:1,\"a\nb\",5", "3:2,Zoë,"}},
		{"empty rows", "csv", "\nid,name,size\n\n1,Ada,5\n  \n\n", []string{"4:1,Ada,5"}},
		{"a line end in quotes", "csv", "id,name,size\n1,\"a\nb\",\n2,c,\n", []string{"2:1,\"a\nb\",", "4:2,c,"}},
		{"a stray quote", "csv", "id,name,size\n1,5\" pipe,\n2,\"c,\n3,d,\n", []string{"2:1,5\" pipe,", "3:2,\"c,", "4:3,d,"}},
		{"no row", "csv", "id,name,size\n", nil},
		{"nothing", "csv", "", nil},
		{"lines", "json", json, lines},
		{"lines below empty ones", "json", "\r\n\n" + json, []string{`3:{"id":1}`, `4:{"id":2,"name":"Zoë"}`}},
		{"lines with a byte-order mark", "json", "\ufeff" + json, lines},
		{"lines in UTF-16", "json", little("\ufeff" + json), lines},
		{"lines with line ends of old Macs", "json", mac(json), lines},
		{"a list", "json", `[{"id":1},{"id":2,"name":"Zoë"}]`, lines},
		{"a list with an item a line", "json", "[\n{\"id\":1},\n{\"id\":2,\"name\":\"Zoë\"}\n]\n", lines},
		{"a list that is set out", "json", "[\n  {\n    \"id\": 1\n  }\n]", []string{"1:{\n    \"id\": 1\n  }"}},
		{"a list with a bad item", "json", "[{\"id\":1},\n{\"id\":x},\n{\"id\":3}]", []string{`1:{"id":1}`, `2:{"id":x}`, `3:{"id":3}`}},
		{"an empty list", "json", "[]\n", nil},
		{"values that are set out", "json", "{\n  \"id\": 1\n}\n{\n  \"id\": 2\n}\n", []string{"1:{\n  \"id\": 1\n}", "2:{\n  \"id\": 2\n}"}},
		{"lines that are lists", "json", "[{\"id\":1}]\n[{\"id\":2}]\n", []string{`1:[{"id":1}]`, `2:[{"id":2}]`}},
		{"a first line that was cut", "json", "{\"id\":\n{\"id\":2}\n{\"id\":3}\n", []string{`1:{"id":`, `2:{"id":2}`, `3:{"id":3}`}},
		{"plain lines", "raw", "\ufeffa\r\n\n \"b\nc", []string{"1:a", `3: "b`, "4:c"}},
	} {
		for _, size := range []int{1, 2, 3, 7, 1 << 20} {
			r := open(t, &pieces{text: c.text, size: size}, Options{Format: c.kind, Schema: people, Header: WithHeader})
			if got, _ := readAll(t, r); !slices.Equal(got, c.want) {
				t.Errorf("%s, pieces of %d:\ngot  %q\nwant %q", c.name, size, got, c.want)
			}
		}
	}
}

func TestReadingResumesAfterAnyRecord(t *testing.T) {
	for name, text := range map[string]string{
		"csv":  "\ufeffid,name,size\n1,\"a\nb\",\n\n2,\"c,\n3,\"\"\"\",5\n4,d\" e,\n5,f,6",
		"json": "[{\"id\":1},\n {\"id\":x},\n{\"id\":3}, {\"id\":4} ]",
		"raw":  "a\n\nb\r\nc",
	} {
		o := Options{Format: name, Schema: people, Header: WithHeader}
		want, positions := readAll(t, open(t, strings.NewReader(text), o))
		for i, p := range positions {
			r := open(t, strings.NewReader(text), o)
			if err := r.Begin(); err != nil {
				t.Fatal(err)
			}
			r.Continue(strings.NewReader(text[p[0]:]), p[0], p[1])
			if got, _ := readAll(t, r); !slices.Equal(got, want[i+1:]) {
				t.Errorf("%s behind record %d: %q, want %q", name, i, got, want[i+1:])
			}
			r = open(t, strings.NewReader(text), o)
			if err := r.Begin(); err != nil {
				t.Fatal(err)
			}
			if err := r.SkipTo(p[0], p[1]); err != nil {
				t.Fatal(err)
			}
			if got, _ := readAll(t, r); !slices.Equal(got, want[i+1:]) {
				t.Errorf("%s skipped to record %d: %q, want %q", name, i, got, want[i+1:])
			}
		}
	}
}

func TestReadErrorsNameTheirCause(t *testing.T) {
	for _, c := range []struct {
		name, kind, text, want string
	}{
		{"a header without a column that is needed", "csv", "name,size\nAda,5\n", `line 1: column "id" is not nullable, but it is missing from the header; the header's fields are name, size; if the file has no header, set the header option to 'no'`},
		{"UTF-32", "json", "\xff\xfe\x00\x00{\x00\x00\x00", "the encoding is UTF-32; save the file as UTF-8"},
		{"a workbook", "csv", "PK\x03\x04\x14", "this is an Excel workbook or a ZIP archive; save the sheet as CSV UTF-8"},
	} {
		_, err := open(t, strings.NewReader(c.text), Options{Format: c.kind, Schema: people, Header: WithHeader}).Next()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
	if _, err := New(nil, Options{Encoding: "klingon"}); err == nil || !strings.Contains(err.Error(), `unknown encoding "klingon": supported encodings are utf-8, utf-16le`) {
		t.Error(err)
	}
}

// The columns are unknown when a file is published.
func TestATitleIsNotAHeader(t *testing.T) {
	const hint = `; if the line is a title, delete it; otherwise, specify the delimiter; if the file has no header, set the header option to 'no'`
	for text, want := range map[string]string{
		"People of 1843,,\n,,\nid,name,size\n1,Ada,5\n": `line 1: the header "People of 1843,," has too few fields (found 1, expected 3 as on line 3)` + hint,
		"# 2026-01-05\nid;name;size\n1;Ada;5\n":         `line 1: the header "# 2026-01-05" has too few fields (found 1, expected 3 as on line 3)` + hint,
		"id,name,\n1,Ada,a note\n":                      "",
		"text\nas it is; today\n\"one, two, three\"\n":  "",
		"id,name,,,\n1,Ada,,,\n":                        "",
	} {
		err := open(t, strings.NewReader(text), Options{Format: "csv", Header: WithHeader}).Begin()
		if got := fmt.Sprint(err); got != want && (err != nil || want != "") {
			t.Errorf("%q:\ngot  %v\nwant %s", text, err, want)
		}
	}
}

func TestARowThatNamesTheColumnsIsAHeader(t *testing.T) {
	for text, want := range map[string]string{
		"1,Ada,5\n2,Zoë,\n": "1:1,Ada,5", "NAME,id\nAda,1\n": "2:Ada,1", "size,5\n1,2\n": "1:size,5",
	} {
		r := open(t, strings.NewReader(text), Options{Format: "csv", Schema: people, Header: HeaderIfNamed})
		if got, _ := readAll(t, r); got[0] != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAFirstLineThatNamesAColumnCanBeData(t *testing.T) {
	for _, c := range []struct{ columns, text, want string }{
		{"id:int32?,level:utf8?,error:utf8?", "1,error,disk\n2,info,ok\n", "1:1,error,disk"},
		{"a:utf8?,b:utf8?,n:int32?", "a,b,2020\nx,y,5\n", "2:x,y,5"},
		{"k:int32?,b:utf8?,n:int32?", "1,a,5\n1,b,6\n", "1:1,a,5"},
	} {
		r := open(t, strings.NewReader(c.text), Options{Format: "csv", Schema: schema.MustParse(c.columns), Header: HeaderUnlessData})
		if got, _ := readAll(t, r); got[0] != c.want {
			t.Errorf("%q with the columns %s: %q, want %q first", c.text, c.columns, got, c.want)
		}
	}
}

func TestAnEmptyLineIsANullWhereARowHasOneField(t *testing.T) {
	for columns, want := range map[string][]string{"a:int32?": {"2:1", "3:", "4:2", "5:"}, "a:int32": {"2:1", "4:2"}} {
		r := open(t, strings.NewReader("a\n1\n\n2\n\n"), Options{Format: "csv", Schema: schema.MustParse(columns), Header: WithHeader})
		if got, _ := readAll(t, r); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", columns, got, want)
		}
	}
}

func TestDetectedOptionsArePassedToTheDecoderAndLogged(t *testing.T) {
	r := open(t, strings.NewReader("sep=\t\nid\tname\tsize\n"), Options{Format: "csv", Schema: people, Header: WithHeader})
	if err := r.Begin(); err != nil {
		t.Fatal(err)
	}
	if got, want := r.Said(), (format.Options{Header: "id\tname\tsize", Delimiter: "\t", DelimiterFound: true}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := r.Notes(); !slices.Equal(got, []string{`the delimiter is '\t'`}) {
		t.Errorf("%q", got)
	}
}

func TestAnOversizedRecordDoesNotAffectOtherRecords(t *testing.T) {
	const limit = 100_000 // instead of MaxRecordBytes
	read := func(text, kind string) []string {
		r := open(t, strings.NewReader(text), Options{Format: kind, Schema: people, Header: NoHeader})
		r.limit = limit
		got, _ := readAll(t, r)
		return got
	}
	long := strings.Repeat("x", limit)
	for _, kind := range []string{"raw", "json", "csv"} {
		text := "1,a,\n2," + long + "\n3,b,\n4," + long
		got := read(text, kind)
		if len(got) != 4 || got[0] != "1:1,a," || got[2] != "3:3,b," || !strings.HasPrefix(got[3], "4:4,xxx") {
			t.Fatalf("%s: %d records, %.100q", kind, len(got), got)
		}
		if !strings.HasPrefix(got[1], "2:2,xxx") || !strings.HasSuffix(got[1], "(the record exceeds the limit of 16 MiB; split the record, or check that the file is a text file)") || len(got[1]) > 2000 {
			t.Errorf("%s: %d bytes, %.100q", kind, len(got[1]), got[1])
		}
	}
	text := "1,a,\n2,\"b,\n" + strings.Repeat("3,c,\n", limit)
	if got := read(text, "csv"); len(got) != 2+limit || got[1] != "2:2,\"b," || got[2] != "3:3,c," {
		t.Errorf("an open quote before many rows: %d records, %q", len(got), got[:3])
	}
}

func TestNothingIsAllocatedForARecord(t *testing.T) {
	for kind, record := range map[string]string{"raw": "abc\n", "json": "{\"id\":1,\"x\":[1,{\"y\":\"\\n\"}]}\n", "csv": "1,\"a\nb\",2\n", "list": "{\"id\":1,\"x\":[1,{\"y\":\"\\n\"}]},\n"} {
		text := strings.Repeat(record, 20_000)
		if kind == "list" {
			kind, text = "json", "["+text+"]"
		}
		r := open(t, strings.NewReader(text), Options{Format: kind, Header: NoHeader})
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
		if per := testing.AllocsPerRun(100, func() {
			for range 100 {
				if _, err := r.Next(); err != nil {
					t.Fatal(err)
				}
			}
		}); per > 1 {
			t.Errorf("%s: %v allocations a hundred records", kind, per)
		}
	}
}

// Rescanning the record from its start for every piece would take minutes.
func TestLongRecordsAreNotReadAgainForEveryPiece(t *testing.T) {
	begin := time.Now()
	for _, c := range []struct{ kind, before, text string }{
		{"csv", "1,\"", "word\n"}, {"json", "[{\"a\":[0", ",1"}, {"json", "{\"a\":[0", ",1"}, {"raw", "", "word"},
	} {
		readAll(t, open(t, &pieces{text: c.before + strings.Repeat(c.text, 1_000_000), size: 16, steady: true}, Options{Format: c.kind, Header: NoHeader}))
	}
	if took := time.Since(begin); took > 20*time.Second {
		t.Errorf("it took %v", took)
	}
}

// FuzzPiecesMakeNoDifference reads a file whole, in pieces, and again from the end of its first record.
func FuzzPiecesMakeNoDifference(f *testing.F) {
	for _, s := range []string{"a,b\n1,\"x\ny\"\n2,\"z\n", "sep=;\na;b\r\n1;2\r\n", "[{\"a\":1},\n{\"a\":x},{\"a\":2}]", "{\n\"a\":1}\n{\"a\":2}", "\ufeff{\"a\":1}\r{\"a\":2}", "\xff\xfea\x00,\x00b\x00\n\x00", "\n\x00\x01\x00", "\n\r\r\rO", "e9=;\na;b\r\n"} {
		for _, kind := range []string{"csv", "json", "raw"} {
			f.Add([]byte(s), kind, 3)
		}
	}
	columns := schema.MustParse("a:int32?,b:utf8?")
	f.Fuzz(func(t *testing.T, text []byte, kind string, size int) {
		o := Options{Format: kind, Schema: columns, Header: HeaderIfNamed}
		whole := open(t, strings.NewReader(string(text)), o)
		if whole.Begin() != nil {
			return
		}
		want, positions := readAll(t, whole)
		// A pipe is searched for a header below a title only as far as it has arrived, so such input must be stored.
		o.Stored = slices.ContainsFunc(whole.Notes(), func(note string) bool { return strings.HasPrefix(note, "the header is on line") })
		slow := open(t, &pieces{text: string(text), size: max(size&63, 1), steady: o.Stored}, o)
		err := slow.Begin()
		for errors.Is(err, errPause) {
			err = slow.Begin()
		}
		if err != nil { // the search for a later header covers only the buffered input
			return
		}
		if got, _ := readAll(t, slow); !slices.Equal(got, want) {
			t.Fatalf("%q\nin pieces %q\nwhole     %q", text, got, want)
		}
		if len(positions) == 0 || len(positions) == 2 && positions[0] == positions[1] { // an unclosed array without further bytes
			return
		}
		r := open(t, strings.NewReader(string(text)), o)
		if err := errors.Join(r.Begin(), r.SkipTo(positions[0][0], positions[0][1])); err != nil {
			t.Fatal(err)
		}
		if got, _ := readAll(t, r); !slices.Equal(got, want[1:]) {
			t.Fatalf("%q\nbehind the first %q\nwhole            %q", text, got, want[1:])
		}
	})
}

func TestAFirstRowOfStringsThatNamesFewColumnsIsRejected(t *testing.T) {
	columns := schema.MustParse("id:utf8?,level:utf8?,error:utf8?")
	for header, ambiguous := range map[Header]bool{HeaderUnlessData: true, HeaderIfNamed: true, WithHeader: false, NoHeader: false} {
		err := open(t, strings.NewReader("1,error,disk\n2,info,ok\n"), Options{Format: "csv", Schema: columns, Header: header}).Begin()
		if (err != nil) != ambiguous {
			t.Errorf("header %s: got error %v, want an error: %t", header, err, ambiguous)
		}
	}
}

func TestDecimalCommasDoNotSplitARowWithSemicolons(t *testing.T) {
	o := Options{Format: "csv", Schema: schema.MustParse("name:utf8,price:decimal(9,2)"), Header: HeaderUnlessData}
	o.Said.Decimal = ","
	if err := open(t, strings.NewReader("Apfel;2,50\n"), o).Begin(); err == nil || !strings.Contains(err.Error(), "set delimiter") {
		t.Errorf("got %v, want a request for the delimiter", err)
	}
}

func TestAnUnusualFirstLineDoesNotAffectTheOtherLinesOfALog(t *testing.T) {
	for _, first := range []string{strings.Repeat("progress\r", 20_000) + "done", strings.Repeat("x", headBytes-1) + "\r", "1\x002\x00x"} {
		records, _ := readAll(t, open(t, strings.NewReader(first+"\na\nb\n"), Options{Format: "raw", Encoding: "utf-8"}))
		if len(records) != 3 {
			t.Errorf("%.20q: got %d records, want 3", first, len(records))
		}
	}
}
