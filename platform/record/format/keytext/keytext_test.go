package keytext

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The bytes are written by hand from section 3 of the ABI: a tag (01 null, 02 value),
// integers with the sign flipped, text inside a key ended by 0001.
func TestKeyTextIsParsedToCanonicalBytes(t *testing.T) {
	for _, c := range []struct{ columns, text, want string }{
		{"id:int64", "7", "028000000000000007"},
		{"id:int64", "-1", "027fffffffffffffff"},
		{"id:int64", "[7]", "028000000000000007"},
		{"user:utf8", "ann", "02616e6e"},
		{"user:utf8", "a,b", "02612c62"},
		{"user:utf8", "7", "0237"},
		{"user:utf8", `["[x"]`, "025b78"},
		{"user:utf8", "", "02"},
		{"user:utf8?", "[null]", "01"},
		{"on:bool", "true", "0201"},
		{"user:utf8,id:int32", "ann,7", "02616e6e0001" + "028000000000000007"},
		{"user:utf8,id:int32", `["a,n",7]`, "02612c6e0001" + "028000000000000007"},
		{"at:timestamp", "1970-01-01T00:00:00.000001Z", "028000000000000001"},
	} {
		got, err := Parse(schema.MustParse(c.columns), c.text)
		if err != nil || hex.EncodeToString(got) != c.want {
			t.Errorf("%s %q: %x, %v; want %s", c.columns, c.text, got, err, c.want)
		}
	}
}

func TestAKeyOfAnotherTypeIsRejectedWithTheExpectedType(t *testing.T) {
	for _, c := range []struct{ columns, text, says string }{
		{"id:int64", "ann", "int64"},
		{"id:int64", `7,"id":8`, "int64"},
		{"id:int64", "1.5", "int64"},
		{"p:decimal(10,2)", "1.504", "decimal(10,2)"},
		{"id:int8", "300", "int8"},
		{"id:int64", "[null]", "not nullable"},
		{"user:utf8,id:int32", "ann", "got 1 values, expected 2"},
		{"user:utf8,id:int32", "ann,b,7", "got 3 values, expected 2"},
		{"user:utf8,id:int32", `["ann"]`, "got 1 values, expected 2"},
		{"user:utf8", "[ann", "not a valid JSON array"},
		{"user:utf8", strings.Repeat("x", MaxBytes+1), "the limit is 65536"},
		{"user:utf8", strings.Repeat("x", 1<<17), "the limit is 65536"},
		{"at:timestamp", "yesterday", "at"},
	} {
		_, err := Parse(schema.MustParse(c.columns), c.text)
		var h interface{ Hint() string }
		if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), c.says) || !errors.As(err, &h) || !strings.Contains(h.Hint(), c.columns) {
			t.Errorf("%s %.40q: %v; want it to say %q", c.columns, c.text, err, c.says)
		}
	}
}

// Any key that can be parsed can also be formatted, and survives the round trip.
func FuzzAnyKeyIsParsedOrRejected(f *testing.F) {
	s := schema.MustParse("user:utf8,id:int64?")
	for _, text := range []string{"ann,7", `["a",null]`, "[", "a,b", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		b, err := Parse(s, text)
		if err != nil {
			return
		}
		shown, err := jsonformat.KeyText(s, b)
		if err != nil {
			t.Fatalf("%q is %x, which is not shown: %v", text, b, err)
		}
		if again, err := Parse(s, shown); err != nil || string(again) != string(b) {
			t.Errorf("%q is shown as %s, which is %x, %v; want %x", text, shown, again, err, b)
		}
	})
}
