package replay

import (
	"slices"
	"testing"
)

func FuzzDecodeRequest(f *testing.F) {
	f.Add([]byte("{\"endpoint\":\"api\",\"method\":\"GET\",\"path\":\"/\",\"headers\":{\"a\":\"b\"}}\nbody\n"))
	f.Add([]byte(`{"step":"sleep","ms":5}` + "\n"))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := DecodeRequest(encoded)
		if err != nil {
			return
		}
		canonical := EncodeMessage(r, r.Body)
		if body, err := DecodeMessage(canonical, &Request{}); err != nil || !slices.Equal(body, r.Body) {
			t.Fatalf("%q has the body %q, want %q: %v", canonical, body, r.Body, err)
		}
		again, err := DecodeRequest(canonical)
		if err != nil || !slices.Equal(EncodeMessage(again, again.Body), canonical) {
			t.Fatalf("%q does not survive a round trip: %v", canonical, err)
		}
	})
}
