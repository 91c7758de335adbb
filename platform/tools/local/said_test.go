package local

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/record/functions"
)

// What is written as a line is read back: the same key, the same type name, and a
// value that is the same bytes, or the same JSON.
func FuzzALineSaysWhatWasSaid(f *testing.F) {
	f.Add("ann", "", []byte(`{"n": 1, "t": "\u00e9"}`))
	f.Add("", "com.example/x", []byte(`{"@key":"mine"}`))
	f.Add("a\"b", functions.BytesTypename, []byte{0xff, 0})
	f.Add("", functions.TextTypename, []byte(`{"a":1}`))
	f.Add("k", "", []byte(`[1]`))
	f.Add("k", "", []byte("null"))
	f.Add("k", "", []byte(`{"\u0040key": 1e999}`))
	f.Add("k", "", []byte{})
	f.Fuzz(func(t *testing.T, key, typename string, value []byte) {
		if !utf8.ValidString(key) || !utf8.ValidString(typename) {
			return
		}
		s := said{key: []byte(key), typename: typename, value: value}
		line := s.append(nil, "")
		if !json.Valid(line) || bytes.IndexByte(line, '\n') >= 0 {
			t.Fatalf("%q is no line of JSON", line)
		}
		got, err := readSaid(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if string(got.key) != key {
			t.Errorf("%s: the key is %q, want %q", line, got.key, key)
		}
		if want := typename; got.typename != want && want != functions.JSONTypename && want != functions.BytesTypename {
			t.Errorf("%s: the type name is %q, want %q", line, got.typename, want)
		}
		if bytes.Equal(got.value, value) || string(bytes.TrimSpace(value)) == "null" {
			return
		}
		if a, b := decoded(got.value), decoded(value); a == nil || !reflect.DeepEqual(a, b) {
			t.Errorf("%s: the value is %q, want %q", line, got.value, value)
		}
	})
}

// decoded is a value of JSON with its numbers as they are written; nil for anything else.
func decoded(text []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&v) != nil {
		return nil
	}
	return v
}
