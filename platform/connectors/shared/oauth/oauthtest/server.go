// Package oauthtest is a token server with a private CA for tests.
package oauthtest

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// The request that the server accepts.
const (
	ClientID     = "weir"
	ClientSecret = "sk-0123456789"
	Scope        = "read write"
	Audience     = "https://api.test"
)

// Server issues numbered tokens. Only the latest token is valid.
type Server struct {
	URL, CA string
	Issued  atomic.Int32
	revoked atomic.Int32
}

// New starts a server that stops when the test ends.
func New(t testing.TB) *Server {
	s := &Server{}
	server := httptest.NewTLSServer(http.HandlerFunc(s.issue))
	t.Cleanup(server.Close)
	s.URL, s.CA = server.URL, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return s
}

func (s *Server) issue(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	id, secret, _ := r.BasicAuth()
	if id != ClientID || secret != ClientSecret || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != Scope || r.FormValue("audience") != Audience {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error":"invalid_client","error_description":"wrong secret %s"}`, secret)
		return
	}
	fmt.Fprintf(w, `{"access_token":"access-token-%d","token_type":"bearer","expires_in":3600}`, s.Issued.Add(1))
}

// Revoke invalidates the latest token.
func (s *Server) Revoke() { s.revoked.Store(s.Issued.Load()) }

// Protect returns a handler that responds with status 401 unless a request has a valid token.
func (s *Server) Protect(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := s.Issued.Load(); n == s.revoked.Load() || r.Header.Get("Authorization") != fmt.Sprint("Bearer access-token-", n) {
			http.Error(w, "invalid "+r.Header.Get("Authorization"), http.StatusUnauthorized)
			return
		}
		next(w, r)
	})
}
