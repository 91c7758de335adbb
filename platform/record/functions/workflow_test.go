package functions

import (
	"bytes"
	"testing"
)

func FuzzParseWorkflowCall(f *testing.F) {
	f.Add("w/0a.1b/shop/order/a/b")
	f.Add("w//shop/order/")
	f.Add("n/0/1")
	f.Fuzz(func(t *testing.T, id string) {
		if call, ok := ParseWorkflowCall(id); ok && (call.String() != id || call.Caller.Check() != nil || len(call.Chain) == 0) {
			t.Fatalf("%q was parsed as %#v", id, call)
		}
	})
}

func FuzzDecodeWithValue(f *testing.F) {
	f.Add(EncodeWithValue(&RunCommand{Key: "\n", At: 1}, []byte("a\nb")))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		first, value, err := DecodeWithValue[RunCommand](encoded)
		if err != nil {
			return
		}
		if second, again, err := DecodeWithValue[RunCommand](EncodeWithValue(first, value)); err != nil || *first != *second || !bytes.Equal(value, again) {
			t.Fatalf("%+v became %+v: %v", first, second, err)
		}
	})
}
