package avro

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	library "github.com/twmb/avro"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

const (
	colorEnum  = `{"type":"enum","name":"Color","symbols":["RED","BLUE"],"default":"RED"}`
	cardRecord = `{"type":"record","name":"pay.Card","fields":[{"name":"n","type":"long"}]}`
	cashRecord = `{"type":"record","name":"pay.Cash","fields":[{"name":"n","type":"long"}]}`
	payments   = `[` + cardRecord + `,` + cashRecord + `]`
	mixedUnion = `["string",` + cardRecord + `,"null",` + cashRecord + `,{"type":"record","name":"Free","fields":[]},{"type":"array","items":["null",` + colorEnum + `]}]`
)

func withField(of string) string {
	return `{"type":"record","name":"R","fields":[{"name":"u","type":` + of + `}]}`
}

func inferredColumns(t testing.TB, text string) *schema.Schema {
	t.Helper()
	typ, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	columns, err := typ.Columns()
	if err != nil {
		t.Fatal(err)
	}
	return columns
}

// decodedRow returns the row of a record as JSON, or the error.
func decodedRow(columns *schema.Schema, o format.Options, record []byte) string {
	b := batch.NewBuilder(columns)
	d, err := NewDecoder(columns, o, o.Schemas != nil)
	if err == nil {
		err = d.Decode(b, &format.Record{Value: record})
	}
	if err != nil {
		return err.Error()
	}
	b.EndRow(batch.NoTime)
	return written(b)[0]
}

// encodedRow returns the record of a row in hexadecimal, or the error.
func encodedRow(b *batch.Builder, text string) string {
	e, err := NewEncoder(b.Schema(), format.Options{Schema: text}, false)
	if err == nil {
		err = e.Check(b.Rows.Columns(), 0)
	}
	if err != nil {
		return err.Error()
	}
	return hex.EncodeToString(e.Append(nil, b.Rows.Columns(), 0))
}

func TestUnionRowsAgreeWithTheLibrary(t *testing.T) {
	type object = map[string]any
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		n, color := int64(random.Uint64()), []string{"RED", "BLUE"}[random.IntN(2)]
		c := []struct {
			value any
			row   string
		}{
			{object{"string": color}, fmt.Sprintf(`{"string":%q}`, color)},
			{object{"pay.Card": object{"n": n}}, fmt.Sprintf(`{"Card":{"n":%d}}`, n)},
			{object{"pay.Cash": object{"n": n}}, fmt.Sprintf(`{"Cash":{"n":%d}}`, n)},
			{object{"Free": object{}}, `{"Free":true}`},
			{object{"array": []any{nil, color}}, fmt.Sprintf(`{"array":[null,%q]}`, color)},
		}[random.IntN(5)]
		text := mixedUnion
		if random.IntN(2) == 0 {
			text = withField(`{"type":"map","values":{"type":"array","items":` + text + `}}`)
			c.value, c.row = object{"u": object{"k": []any{c.value, nil, c.value}}}, `{"u":{"k":[`+c.row+`,null,`+c.row+`]}}`
		}
		record, err := library.MustParse(text).Encode(c.value)
		if err != nil {
			t.Fatal(err)
		}
		rows := rowsOf(t, inferredColumns(t, text), c.row)
		same(t, c.row, []string{decodedRow(rows.Schema(), format.Options{Schema: text}, record), encodedRow(rows, text)}, append(written(rows), hex.EncodeToString(record)))
	}
}

func TestEnumsAndUnionsAreWrittenOrRejected(t *testing.T) {
	const both = "struct<Card:struct<n:int64>?,Cash:struct<n:int64>?>?"
	for _, c := range []struct{ typ, column, value, want string }{
		{colorEnum, "utf8", `"BLUE"`, "02"},
		{colorEnum, "utf8", `"blue"`, `column "u": "blue" is not a symbol of the Avro enum Color (RED, BLUE)`},
		{mixedUnion, "struct<array:list<utf8>?>", `{"array":["RED",""]}`, `column "u.array[]": "" is not a symbol`},
		{`[` + colorEnum + `,"string"]`, "utf8", `"x"`, "020278"},
		{`["int","long","null"]`, "int64?", `1`, "0202"},
		{`["int","long","null"]`, "int64?", `null`, "04"},
		{`{"type":"fixed","name":"F","size":2}`, "binary", `"AQ=="`, `column "u" has 1 bytes`},
		{payments, both, `{"Card":{"n":1},"Cash":{"n":1}}`, `columns "u.Card" and "u.Cash" both have a value`},
		{payments, both, `{}`, "u has no value"},
		{payments, both, `null`, "u has no value"},
		{payments, "struct<n:int64?>", `{}`, `column "u.n" is not a branch`},
	} {
		if got := encodedRow(rowsOf(t, schema.MustParse("u:"+c.column), `{"u":`+c.value+`}`), withField(c.typ)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestUnionsOfOtherVersionsAreResolved(t *testing.T) {
	const cash, found = "Cash:struct<n:int64>?", `{"Cash":{"n":1}}`
	other, lowercase := strings.Replace(cashRecord, "pay.", "old.", 1), strings.Replace(cashRecord, "pay.Cash", "n", 1)
	for _, c := range []struct{ writer, reader, columns, record, want string }{
		{`[` + cashRecord + `,` + cardRecord + `]`, payments, cash, "\x00\x02", found},
		{cashRecord, payments, cash, "\x02", found},
		{cashRecord, "", cash, "\x02", found},
		{payments, payments, cash, "\x00\x02", `{"Cash":null}`},
		{mixedUnion, payments, cash, "\x08", "has no branch Free"},
		{`[` + other + `,` + cashRecord + `]`, payments, cash, "\x02\x02", found},
		{`[` + other + `,` + cashRecord + `]`, payments, cash, "\x00\x02", "has no branch old_Cash"},
		{payments, "", "n:int64?", "\x00\x02", "named after its branches: Card, Cash"},
		{withField(`"int"`), withField(`["string","long"]`), "u:struct<long:int64?>", "\x02", `{"u":{"long":1}}`},
		// Released versions merge the records into a ROW of their fields.
		{withField(payments), "", "u:struct<n:int64>", "\x02\x02", `{"u":{"n":1}}`},
		{withField(`[` + cardRecord + `,` + lowercase + `]`), "", "u:struct<n:int64?>", "\x00\x02", `{"u":{"n":1}}`},
	} {
		got := decodedRow(schema.MustParse(c.columns), format.Options{Schema: c.reader, Schemas: known{1: c.writer}}, []byte("\x00\x00\x00\x00\x01"+c.record))
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func FuzzUnionRowsRoundTrip(f *testing.F) {
	f.Add([]byte{10, 4, 0, 2, 2, 0})
	columns, o := inferredColumns(f, mixedUnion), format.Options{Schema: mixedUnion}
	f.Fuzz(func(t *testing.T, record []byte) {
		if row := decodedRow(columns, o, record); strings.HasPrefix(row, "{") {
			again, err := hex.DecodeString(encodedRow(rowsOf(t, columns, row), mixedUnion))
			if err != nil || decodedRow(columns, o, again) != row {
				t.Errorf("%s was written as %x: %v", row, again, err)
			}
		}
	})
}
