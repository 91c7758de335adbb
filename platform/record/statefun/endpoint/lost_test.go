package endpoint

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
)

func TestAConnectionToAnUnresponsiveServerIsClosed(t *testing.T) {
	for _, c := range []struct {
		name  string
		h2c   bool
		after time.Duration // the time until a call succeeds again, including the backoff between attempts
	}{
		{"HTTP/1.1: with the attempt that waited on it", false, 500*time.Millisecond + FirstBackoff},
		{"HTTP/2: a ping after 1 s of silence, as long for its answer as for any", true, 1500*time.Millisecond + 4*FirstBackoff},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := pipenet.New()
				var protocols http.Protocols
				protocols.SetHTTP1(true)
				protocols.SetUnencryptedHTTP2(true)
				server := &http.Server{Protocols: &protocols, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					_, _ = io.WriteString(w, r.Proto)
				})}
				go func() { _ = server.Serve(network) }()
				e, err := NewThrough(Config{URL: "http://server/", H2C: c.h2c, ReadMs: 500}, network.Dial)
				if err != nil {
					t.Fatal(err)
				}
				call := func() {
					t.Helper()
					if reply, err := e.Call(t.Context(), "f", "", []byte("x")); err != nil || (string(reply) == "HTTP/2.0") != c.h2c {
						t.Fatalf("%q, %v", reply, err)
					}
				}
				call()
				network.Lose()
				begin := time.Now()
				call()
				if took := time.Since(begin); took != c.after || network.Dials() != 2 {
					t.Errorf("after %s and %d connections, want %s and 2", took, network.Dials(), c.after)
				}
				e.Close()
				_ = server.Close()
			})
		})
	}
}
