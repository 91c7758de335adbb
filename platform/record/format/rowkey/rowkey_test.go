package rowkey

import (
	"math"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

const columns = "name:utf8,n:int32,at:timestamp,price:decimal(9,2),day:date32,ok:bool,raw:binary,other:utf8?"

func decoder(t testing.TB, rows *schema.Schema, key []string, form Form) *Decoder {
	t.Helper()
	values, err := json.NewDecoder(rows, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	d, err := NewDecoder(values, rows, key, form)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// An encoded key is decoded to the same key columns.
func TestKeysAreWrittenAndReadBack(t *testing.T) {
	rows := schema.MustParse(columns)
	value := []byte(`{"name":"Å \"b\"","n":-7,"at":"2026-01-02T03:04:05Z","price":12.50,"day":"2026-01-02","ok":true,"raw":"AP8=","other":"x"}`)
	for _, c := range []struct {
		key  string
		form Form
		want string
	}{
		{"name", Auto, `Å "b"`}, {"n", Auto, "-7"}, {"at", Auto, "2026-01-02T03:04:05Z"}, {"price", Auto, "12.50"}, {"day", Auto, "2026-01-02"},
		{"ok", Auto, "true"}, {"raw", Raw, "\x00\xff"}, {"name", JSON, `{"name":"Å \"b\""}`}, {"n", JSON, `{"n":-7}`},
		{"n name", Auto, `{"n":-7,"name":"Å \"b\""}`}, {"at price raw", Auto, `{"at":"2026-01-02T03:04:05Z","price":12.50,"raw":"AP8="}`},
	} {
		key := strings.Fields(c.key)
		d := decoder(t, rows, key, c.form)
		b := batch.NewBuilder(rows)
		kinds, err := d.DecodeChanges(b, &format.Record{Value: value})
		if err != nil || len(kinds) != 1 || kinds[0] != batch.UpdateAfter {
			t.Fatal(kinds, err)
		}
		b.EndRow(0)
		e, err := NewEncoder(rows, key, c.form)
		if err != nil {
			t.Fatal(err)
		}
		e.Load(b.Rows.Columns())
		text, whole := e.Append(nil, 0)
		if string(text) != c.want || !whole {
			t.Errorf("key %s is written %s, want %s", c.key, text, c.want)
		}
		kinds, err = d.DecodeChanges(b, &format.Record{Key: text})
		if err != nil || len(kinds) != 1 || kinds[0] != batch.Delete {
			t.Errorf("key %s: %v %v", text, kinds, err)
			continue
		}
		b.EndRow(0)
		e.Load(b.Rows.Columns())
		if again, whole := e.Append(nil, 1); string(again) != c.want || !whole {
			t.Errorf("key %s is read back as %s", text, again)
		}
		if got := b.Rows.Columns()[7]; !got.Null(1) {
			t.Errorf("a row that is gone has %q besides its key", got.StringAt(1))
		}
	}
}

func TestAnInvalidKeyIsRejected(t *testing.T) {
	rows := schema.MustParse(columns)
	for _, c := range []struct{ column, key, want string }{
		{"n", "x", "key"}, {"n", "", "key"}, {"n", "1,\"n\":2", "key"}, {"n", "99999999999", "key"}, {"name", "\xff", "not valid UTF-8"}, {"ok", "yes", "key"}, {"day", "soon", "key"},
	} {
		b := batch.NewBuilder(rows)
		if _, err := decoder(t, rows, []string{c.column}, Auto).DecodeChanges(b, &format.Record{Key: []byte(c.key)}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("key %q of %s: %v", c.key, c.column, err)
		}
		if b.Column(0).Len() != 0 {
			t.Errorf("key %q of %s left values behind", c.key, c.column)
		}
	}
	if _, err := decoder(t, rows, []string{"n"}, Auto).DecodeChanges(batch.NewBuilder(rows), &format.Record{}); err == nil || !strings.Contains(err.Error(), "neither") {
		t.Error(err)
	}
	for _, c := range []struct {
		key, want string
		form      Form
	}{{"kay", "columns are", Auto}, {"n n", "twice", Auto}, {"n name", "one key column", Raw}} {
		if _, err := NewEncoder(rows, strings.Fields(c.key), c.form); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.key, err)
		}
	}
}

func TestAnUndecodableValueProducesNoRow(t *testing.T) {
	rows := schema.MustParse("name:utf8,n:int32")
	b := batch.NewBuilder(rows)
	kinds, err := decoder(t, rows, []string{"name"}, Auto).DecodeChanges(b, &format.Record{Key: []byte("a"), Value: []byte(`{"name":"a","n":"x"}`)})
	if err == nil || len(kinds) != 0 || b.Column(0).Len() != 0 {
		t.Errorf("%v, and %d kinds of rows", err, len(kinds))
	}
}

// Any record key produces either a complete row or an error, and an encoded key can be decoded.
func FuzzKeysOfRowsThatAreGone(f *testing.F) {
	for _, k := range []string{"a", "7", "2026-01-02", `{"name":"a","n":1}`, `{"n":1}`, "1e3", "", "{", "\xff"} {
		f.Add([]byte(k), uint8(0))
		f.Add([]byte(k), uint8(1))
		f.Add([]byte(k), uint8(2))
	}
	rows := schema.MustParse("name:utf8,n:int32,price:decimal(9,2),more:utf8")
	f.Fuzz(func(t *testing.T, key []byte, which uint8) {
		by := [][]string{{"name"}, {"n"}, {"n", "name", "price"}}[which%3]
		d := decoder(t, rows, by, Auto)
		b := batch.NewBuilder(rows)
		kinds, err := d.DecodeChanges(b, &format.Record{Key: key})
		for range kinds {
			b.EndRow(0)
		}
		if err != nil {
			if len(kinds) > 0 || b.Column(0).Len() != 0 || b.Column(3).Len() != 0 {
				t.Fatalf("an error, and %v", kinds)
			}
			return
		}
		e, err := NewEncoder(rows, by, Auto)
		if err != nil {
			t.Fatal(err)
		}
		e.Load(b.Rows.Columns())
		text, _ := e.Append([]byte{}, 0)
		if _, err := d.DecodeChanges(b, &format.Record{Key: text}); err != nil {
			t.Fatalf("%q is read, and written as %q, which is not: %v", key, text, err)
		}
		b.EndRow(0)
		e.Load(b.Rows.Columns())
		if again, _ := e.Append(nil, 1); string(again) != string(text) {
			t.Fatalf("%q became %q and %q", key, text, again)
		}
	})
}

func TestTheEmptyStringIsAKey(t *testing.T) {
	rows := schema.MustParse("name:utf8")
	b := batch.NewBuilder(rows)
	b.Column(0).AppendString("")
	b.EndRow(0)
	e, err := NewEncoder(rows, []string{"name"}, Auto)
	if err != nil {
		t.Fatal(err)
	}
	e.Load(b.Finish("", 0).Columns)
	if key, ok := e.Append(nil, 0); !ok || key == nil || len(key) != 0 {
		t.Errorf("got %#v, %t", key, ok)
	}
}

func TestBothZerosHaveOneKey(t *testing.T) {
	rows := schema.MustParse("x:float64,y:float32")
	b := batch.NewBuilder(rows)
	if _, err := decoder(t, rows, []string{"x"}, Auto).DecodeChanges(b, &format.Record{Value: []byte(`{"x":-0.0,"y":-0.0}`)}); err != nil {
		t.Fatal(err)
	}
	b.EndRow(0)
	for key, want := range map[string]string{"x": "0", "y": "0", "x y": `{"x":0,"y":0}`} {
		e, err := NewEncoder(rows, strings.Fields(key), Auto)
		if err != nil {
			t.Fatal(err)
		}
		e.Load(b.Rows.Columns())
		if got, _ := e.Append(nil, 0); strings.ReplaceAll(string(got), ".0", "") != want {
			t.Errorf("the key of %s is %s, want %s", key, got, want)
		}
	}
	if !math.Signbit(b.Rows.Columns()[0].FloatAt(0)) {
		t.Error("the value has lost its sign")
	}
}
