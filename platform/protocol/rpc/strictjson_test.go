package rpc_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestAnUnknownLimitIsRejected(t *testing.T) {
	w := newWorld(t)
	const prefix = "\x0a\x07default\x12\x06" // the name, and the start of the limits
	for _, c := range []struct {
		contentType, body string
		status            int
	}{
		{"application/json", `{"name":"default","limits":{"directories":"none"}}`, http.StatusOK},
		{"application/json", `{"name":"default","limits":{"folders":"none"}}`, http.StatusBadRequest},
		{"application/json; charset=utf-8", `{"name":"default","limits":{"guestShare":500}}`, http.StatusBadRequest},
		{"application/proto", prefix + "\x3a\x04none", http.StatusOK},         // field 7
		{"application/proto", prefix + "\x42\x04none", http.StatusBadRequest}, // field 8, which is reserved
	} {
		r, err := trusting().Post(w.url+weirv1connect.SystemServiceSetNamespaceLimitsProcedure, c.contentType, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		if r.Body.Close(); r.StatusCode != c.status {
			t.Errorf("%q: got %s, want %d", c.body, r.Status, c.status)
		}
	}
}
