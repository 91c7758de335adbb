package http

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestAServerReceivesTheCursorInThePathAndTheQuery(t *testing.T) {
	for _, cursor := range []string{"2026-03-04 09:30:00+01:00", "a/b?c=d&e#f", "100%", "..", "ø;", placeholder} {
		var got [2]string
		mux := http.NewServeMux()
		mux.HandleFunc("/since/{cursor}/rows", func(_ http.ResponseWriter, r *http.Request) {
			got = [2]string{r.PathValue("cursor"), r.FormValue("after")}
		})
		mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, withCursor("/since/{after}/rows?after={after}", cursor), nil))
		if got != [2]string{cursor, cursor} {
			t.Errorf("got %q, want %q", got, cursor)
		}
	}
}
