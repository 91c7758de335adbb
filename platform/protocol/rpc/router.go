package rpc

import "net/http"

// Router is an http.ServeMux that lists its patterns, so that a test can check the authorization of every route. The zero
// value is ready to use.
type Router struct {
	mux      http.ServeMux
	Patterns []string
}

// Handle registers a handler.
func (m *Router) Handle(pattern string, handler http.Handler) {
	m.Patterns = append(m.Patterns, pattern)
	m.mux.Handle(pattern, handler)
}

// HandleFunc registers a handler function.
func (m *Router) HandleFunc(pattern string, handler http.HandlerFunc) { m.Handle(pattern, handler) }

// ServeHTTP implements http.Handler.
func (m *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) { m.mux.ServeHTTP(w, r) }
