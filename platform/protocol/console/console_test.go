package console

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/weirstream/weir/web"
)

var files = fstest.MapFS{
	"index.html":       {Data: []byte("<title>console</title>")},
	"icon.svg":         {Data: []byte("<svg/>")},
	"assets/main-1.js": {Data: []byte("start()")},
}

func get(h http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func TestEveryPlaceOfTheConsoleIsItsPage(t *testing.T) {
	h := Handler(files)
	for _, c := range []struct {
		path, body, cache string
		status            int
	}{
		{"/console/", "<title>console</title>", "no-cache", 200},
		{"/console/pipelines/default/flights", "<title>console</title>", "no-cache", 200},
		{"/console/assets/main-1.js", "start()", "immutable", 200},
		{"/console/icon.svg", "<svg/>", "no-cache", 200},
		{"/console/assets/main-0.js", "not found", "", 404}, // of an older build
	} {
		w := get(h, c.path)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.body) || !strings.Contains(w.Header().Get("Cache-Control"), c.cache) {
			t.Errorf("%s: %d %q %q", c.path, w.Code, w.Body, w.Header())
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "script-src 'self'") {
			t.Errorf("%s has the policy %q", c.path, policy)
		}
	}
	if w := get(h, "/"); w.Code != http.StatusFound || w.Header().Get("Location") != "/console/" {
		t.Errorf("the root: %d %q", w.Code, w.Header())
	}
}

func TestScriptsAreCompressedForThoseWhoTakeThat(t *testing.T) {
	h := Handler(files)
	for range 2 {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodGet, "/console/assets/main-1.js", nil)
		r.Header.Set("Accept-Encoding", "gzip, br")
		h.ServeHTTP(w, r)
		z, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(z)
		if err != nil || string(text) != "start()" || w.Header().Get("Content-Encoding") != "gzip" || !strings.Contains(w.Header().Get("Content-Type"), "javascript") {
			t.Errorf("%q, %v, %q", text, err, w.Header())
		}
	}
	if w := get(h, "/console/assets/main-1.js"); w.Header().Get("Content-Encoding") != "" || w.Body.String() != "start()" {
		t.Errorf("to others: %q %q", w.Body, w.Header())
	}
}

func TestTheBuiltConsoleIsThere(t *testing.T) {
	page := get(Handler(web.Files()), "/console/").Body.String()
	_, after, found := strings.Cut(page, `src="/console/`)
	script, _, _ := strings.Cut(after, `"`)
	if !found {
		t.Fatalf("the page names no script: %s", page)
	}
	if w := get(Handler(web.Files()), "/console/"+script); w.Code != http.StatusOK || w.Body.Len() < 10_000 {
		t.Errorf("its script %s: %d, %d bytes", script, w.Code, w.Body.Len())
	}
}
