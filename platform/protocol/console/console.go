// Package console serves the web console below Path. The pages are files of package
// web; all that they show and do, they ask of the API as any client would. It must
// not know what is on them.
package console

import (
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/weirstream/weir/platform/base/auth"
)

// assets begins the paths of files whose names change with their content.
const assets = "assets/"

// policy lets pages run and load what comes from here, and nothing else: what
// modules and records say is shown, never run.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Handler serves the console from files, and leads from the root to it. Whatever is
// no file is a place within the console, whose page finds out what to show.
func Handler(files fs.FS) http.Handler {
	mux, small := http.NewServeMux(), &packed{files: files, done: map[string][]byte{}}
	mux.Handle("GET /{$}", http.RedirectHandler(auth.ConsolePath, http.StatusFound))
	mux.Handle("GET "+auth.ConsolePath, http.StripPrefix(auth.ConsolePath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Clean("/" + r.URL.Path)[1:]
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		if info, err := fs.Stat(files, name); name == "" || err != nil || info.IsDir() {
			if strings.HasPrefix(name, assets) {
				// A page of another version asks for it: that one has to be loaded anew.
				http.NotFound(w, r)
				return
			}
			name = "index.html"
		}
		if !strings.HasPrefix(name, assets) {
			h.Set("Cache-Control", "no-cache")
			http.ServeFileFS(w, r, files, name)
			return
		}
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
		if !small.serve(w, r, name) {
			http.ServeFileFS(w, r, files, name)
		}
	})))
	return mux
}
