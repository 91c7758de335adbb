package rpc_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/weirstream/weir/platform/protocol/rpc"
)

func TestAnIDInAPathIsTakenAsItIsWritten(t *testing.T) {
	var got string
	inner, outer := http.NewServeMux(), http.NewServeMux()
	inner.HandleFunc("PUT /v1/functions/{ns}/{name}/{id...}", func(_ http.ResponseWriter, r *http.Request) { got = r.PathValue("id") })
	inner.HandleFunc("GET /console/", func(http.ResponseWriter, *http.Request) {})
	outer.Handle("/", inner)
	h := rpc.KeepIDs(outer)
	for written, want := range map[string]string{
		"a": "a", "a/b": "a/b", "a//b": "a//b", "//": "//", "/": "/", "a/": "a/", "a//": "a//", "..": "..", ".": ".", "../x": "../x", "a/./b": "a/./b", "": "",
		"a%2F%2Fb": "a//b", "a%2Fb//c%20d": "a/b//c d", "a.b": "a.b", "%2E%2E": "..", "caf%C3%A9//%25": "café//%",
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/v1/functions/com.example/echo/"+written+"?timeout=5s", nil)
		w := httptest.NewRecorder()
		got = "nobody was called"
		if h.ServeHTTP(w, r); w.Code != http.StatusOK || got != want {
			t.Errorf("%q is status %d for %q, want it for %q", written, w.Code, got, want)
		}
	}
	w := httptest.NewRecorder()
	if h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/v1/functions/com.example/echo", nil)); w.Code != http.StatusOK || got != "" {
		t.Errorf("without an id: status %d for %q", w.Code, got)
	}
}
