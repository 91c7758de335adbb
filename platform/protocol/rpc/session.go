package rpc

import (
	"bytes"
	"encoding/json"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxSessionRequestBytes limits the body of a request for a session token.
const maxSessionRequestBytes = 32 << 10

// readSessionRequest rejects unknown fields, because a misspelled restriction would widen the session.
func readSessionRequest(w http.ResponseWriter, c *call, into any) error {
	body, err := readBody(w, c.Request, maxSessionRequestBytes)
	if err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return problem.Refuse(catalog.ErrInvalid, "invalid session request: %w", err)
	}
	return nil
}

// createSession derives a session token from the caller's application token.
func (h *httpAPI) createSession(w http.ResponseWriter, c *call) error {
	request := struct {
		Views      []string     `json:"views"`
		Binding    auth.Binding `json:"bind"`
		TTLSeconds float64      `json:"ttl_seconds"`
	}{TTLSeconds: auth.DefaultSessionTTL.Seconds()}
	if err := readSessionRequest(w, c, &request); err != nil {
		return err
	}
	if limit := auth.MaxSessionTTL.Seconds(); request.TTLSeconds < 1 || request.TTLSeconds > limit {
		return problem.Refuse(catalog.ErrInvalid, "ttl_seconds must be between 1 and %g, got %g", limit, request.TTLSeconds)
	}
	if request.Views != nil && len(request.Views) == 0 {
		return problem.Refuse(catalog.ErrInvalid, "views is empty; omit it for all views of the application token")
	}
	parent, err := h.applicationToken(auth.From(c.Context()).ID)
	if err != nil {
		return err
	}
	expires := h.Gate.now().Add(time.Duration(request.TTLSeconds * float64(time.Second)))
	return h.writeSession(w, parent, &auth.Session{Views: request.Views, Binding: request.Binding, Expires: expires})
}

// exchangeIDToken returns a session token that is bound to the claims of an ID token.
func (h *httpAPI) exchangeIDToken(w http.ResponseWriter, c *call) error {
	if !h.Gate.requiresTokens() {
		return problem.Refuse(catalog.ErrInvalid, "session tokens require authentication: start the server with --auth on")
	}
	parent, err := h.applicationToken(c.PathValue("token"))
	if err != nil || parent.Scope.OIDC == nil {
		return h.Gate.reject(c.RemoteAddr, c.Pattern, errNoApplicationToken)
	}
	var request struct {
		IDToken string `json:"id_token"`
	}
	if err := readSessionRequest(w, c, &request); err != nil {
		return err
	}
	oidc, now := parent.Scope.OIDC, h.Gate.now()
	identity, err := h.issuers.Verify(c.Context(), oidc.Issuer, oidc.Audience, request.IDToken, now)
	if err != nil {
		return h.Gate.reject(c.RemoteAddr, c.Pattern, err)
	}
	binding, err := identity.Bind(oidc.Claims)
	if err != nil {
		return err
	}
	return h.writeSession(w, parent, &auth.Session{Binding: binding, Expires: now.Add(min(identity.Expires.Sub(now), auth.MaxSessionTTL))})
}

// errNoApplicationToken does not distinguish its causes, because the caller is not authenticated.
var errNoApplicationToken = problem.Hint(problem.Refuse(auth.ErrUnauthenticated, "no valid application token with this ID accepts this request"),
	"check the token's ID, scope and expiration time with: weir token list")

func (h *httpAPI) applicationToken(id string) (*catalog.Token, error) {
	t, ok := h.Node.View().Token(id)
	if !ok || t.Scope == nil || !t.Live(h.Gate.now().UnixMicro()) {
		return nil, errNoApplicationToken
	}
	return t, nil
}

func (h *httpAPI) writeSession(w http.ResponseWriter, parent *catalog.Token, s *auth.Session) error {
	if !parent.Live(s.Expires.UnixMicro()) {
		s.Expires = time.UnixMicro(parent.Expires)
	}
	s.Expires = s.Expires.UTC().Truncate(time.Millisecond)
	token, err := s.Sign(parent, h.Gate.key())
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	writeJSON(w, append(mustMarshal(map[string]any{"token": token, "expires": s.Expires}), '\n'))
	return nil
}
