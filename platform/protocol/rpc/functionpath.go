package rpc

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/weirstream/weir/platform/base/auth"
)

// KeepIDs leaves the ids in paths to functions as they are written. A ServeMux
// redirects to a path without empty and dotted parts, and a client that follows would
// send to a//b what is then delivered to a/b, which is another address.
func KeepIDs(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if whole := r.URL.EscapedPath(); strings.HasPrefix(whole, auth.FunctionsPath) {
			if kept := keepID(whole); kept != whole {
				u := *r.URL
				if plain, err := url.PathUnescape(kept); err == nil {
					u.Path, u.RawPath = plain, kept
				}
				r = r.WithContext(r.Context())
				r.URL = &u
			}
		}
		next.ServeHTTP(w, r)
	})
}

// keepID encodes what would be cleaned away of the id in an encoded path.
func keepID(whole string) string {
	parts := strings.SplitN(strings.TrimPrefix(whole, auth.FunctionsPath), "/", 3)
	switch {
	case len(parts) == 2:
		return whole + "/" // an id of no bytes, which is refused as such
	case len(parts) < 3:
		return whole
	}
	if id := "/x/" + parts[2]; path.Clean(id) == strings.TrimSuffix(id, "/") {
		return whole
	}
	parts[2] = strings.NewReplacer("/", "%2F", ".", "%2E").Replace(parts[2])
	return auth.FunctionsPath + strings.Join(parts, "/")
}
