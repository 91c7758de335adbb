package bucket

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestAResumedReadNeverJoinsTwoVersions(t *testing.T) {
	const original = "0123456789"
	for _, next := range []string{original, "abcdefghij", "abcde", "ab"} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 1 { // the connection breaks halfway
				w.Header().Set("Etag", `"`+original+`"`)
				w.Header().Set("Content-Length", "10")
				_, _ = io.WriteString(w, original[:5])
				return
			}
			w.Header().Set("Etag", `"`+next+`"`)
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(next))
		}))
		t.Cleanup(server.Close)
		files, err := OpenFiles("b", Access{Endpoint: server.URL, Anonymous: true}, quick)
		if err != nil {
			t.Fatal(err)
		}
		r, err := files.Open(t.Context(), "k", 0)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		_ = r.Close()
		if next == original && (err != nil || string(got) != original) || next != original && !errors.Is(err, errReplaced) {
			t.Errorf("replaced by %q: read %q, %v", next, got, err)
		}
	}
}
