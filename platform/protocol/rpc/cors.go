package rpc

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/rs/cors"

	"github.com/weirstream/weir/platform/base/trace"
)

// preflightSeconds is how long a browser can cache a preflight response.
const preflightSeconds = 600

// AllowOrigins lets web pages from the given origins use the plain HTTP API.
func AllowOrigins(origins []string, next http.Handler) (http.Handler, error) {
	if len(origins) == 0 {
		return next, nil
	}
	for _, origin := range origins {
		u, err := url.Parse(origin)
		if err != nil || u.Host == "" || origin != u.Scheme+"://"+u.Host || strings.Contains(origin, "*") {
			return nil, fmt.Errorf("invalid --cors-origin %q: expected an origin such as https://app.example.com, without a path or wildcard", origin)
		}
	}
	policy := cors.New(cors.Options{
		AllowedOrigins: origins,
		AllowedMethods: []string{http.MethodGet, http.MethodPost, http.MethodPut},
		AllowedHeaders: []string{"Authorization", "Content-Type", "Last-Event-ID", headerKey, headerRecordKey, headerTypename, trace.Header},
		ExposedHeaders: []string{"*"},
		MaxAge:         preflightSeconds,
	})
	api := policy.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if policy.OriginAllowed(r) {
			// Without these headers, the request passes the checks against cross-site requests, and the leader does not add
			// its own CORS headers to a forwarded response.
			r = r.Clone(r.Context())
			r.Header.Del("Origin")
			r.Header.Del("Sec-Fetch-Site")
		}
		next.ServeHTTP(w, r)
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/") {
			api.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	}), nil
}
