package fetch

import (
	"net/http"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

func TestThePipelineCannotAllowAHostThatTheNamespaceDenies(t *testing.T) {
	s := serve(t, func(http.ResponseWriter, *http.Request, int) {})
	for hosts, denied := range map[string]bool{allowlist.None: true, "127.0.0.1": false} {
		limits, err := allowlist.Parse("team", hosts, "")
		if err != nil {
			t.Fatal(err)
		}
		out := newCaller([]string{s.URL}, endpoint.Env{Dial: limits.Dial}).call(t.Context(), &request{URL: s.URL, Attempts: 5}, hosts)
		s.mu.Lock()
		if received := s.keys[hosts] > 0; received == denied || strings.HasSuffix(out.Error, "its --hosts limit is none") != denied {
			t.Errorf("--hosts %s: received is %t, and the error %q", hosts, received, out.Error)
		}
		s.mu.Unlock()
	}
}
