package signin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/weirstream/weir/platform/base/auth"
)

const cookieName = "weir-login"

// The purposes for which a value is sealed.
const (
	forFlow  = "flow"
	forGrant = "grant"
)

// flow is the state that is required when a user returns from the provider.
type flow struct {
	State, Nonce, Verifier string
	Until                  int64  // seconds
	To                     string // a page of the console
	// For a CLI sign-in, Port is the local port on which the CLI listens, or 0 if the user copies the code manually.
	CLI       bool
	Port      uint16
	CLIState  string
	Challenge string
}

// grant is an authorization code for the CLI. The token is issued to the caller that presents the secret for its challenge.
type grant struct {
	Person    User
	Challenge string
	Until     int64
}

// ProviderInfo describes the identity provider and the sign-in URL.
type ProviderInfo struct {
	Provider string `json:"provider"`
	URL      string `json:"url"`
}

// Issued is the token that the CLI receives.
type Issued struct {
	User
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
	switch r.Method + " " + r.URL.Path {
	case "GET " + Path:
		h.leave(w, r)
	case "GET " + callbackPath:
		h.comeBack(w, r)
	case "GET " + howPath:
		issuer, _ := url.Parse(h.o.Issuer) // New has validated it
		writeJSON(w, ProviderInfo{Provider: issuer.Host, URL: h.base(r) + Path})
	case "POST " + tokenPath:
		h.redeem(w, r)
	case "POST " + endPath:
		if err := h.d.End(r.Context(), r.Header.Get("Authorization")); err != nil {
			http.Error(w, err.Error(), http.StatusUnauthorized)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	default:
		http.NotFound(w, r)
	}
}

// leave redirects the browser to the provider.
func (h *Handler) leave(w http.ResponseWriter, r *http.Request) {
	p, err := h.known()
	if err != nil {
		h.refuse(w, http.StatusBadGateway, err)
		return
	}
	f := flow{State: random(), Nonce: random(), Verifier: oauth2.GenerateVerifier(), Until: h.d.Clock().Add(flowLasts).Unix(), To: auth.ConsolePath}
	q := r.URL.Query()
	if to := q.Get("to"); strings.HasPrefix(to, auth.ConsolePath) { // prevents an open redirect
		f.To = to
	}
	if f.Challenge = q.Get("challenge"); f.Challenge != "" {
		port, err := strconv.ParseUint(q.Get("port"), 10, 16)
		if err != nil {
			h.refuse(w, http.StatusBadRequest, fmt.Errorf("invalid port %q", q.Get("port")))
			return
		}
		f.CLI, f.Port, f.CLIState = true, uint16(port), q.Get("state")
	}
	sealed, err := h.seal(forFlow, f)
	if err != nil {
		h.refuse(w, http.StatusInternalServerError, err)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookieName, Value: sealed, Path: Path, MaxAge: int(flowLasts.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: strings.HasPrefix(h.base(r), "https:"),
	})
	http.Redirect(w, r, h.client(r, p).AuthCodeURL(f.State, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)), http.StatusFound)
}

// comeBack handles the provider's callback, and returns the token or a code for it.
func (h *Handler) comeBack(w http.ResponseWriter, r *http.Request) {
	var f flow
	c, err := r.Cookie(cookieName)
	if err == nil {
		err = h.unseal(forFlow, c.Value, &f)
	}
	q := r.URL.Query()
	if err != nil || f.Until < h.d.Clock().Unix() || !same(f.State, q.Get("state")) {
		h.refuse(w, http.StatusBadRequest, fmt.Errorf("the sign-in was started in another browser or more than %d minutes ago; sign in again", int(flowLasts.Minutes())))
		return
	}
	http.SetCookie(w, &http.Cookie{Name: cookieName, Path: Path, MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	if said := q.Get("error"); said != "" {
		h.refuse(w, http.StatusForbidden, fmt.Errorf("the identity provider rejected the sign-in: %s %s", said, q.Get("error_description")))
		return
	}
	person, err := h.ask(r, f, q.Get("code"))
	if err != nil {
		h.d.Log.Warn("sign-in rejected", "error", err)
		h.refuse(w, http.StatusForbidden, err)
		return
	}
	if !f.CLI {
		token, _, err := h.d.Issue(r.Context(), person, h.o.Lasts)
		if err != nil {
			h.refuse(w, http.StatusServiceUnavailable, err)
			return
		}
		enter(w, token, f.To)
		return
	}
	code, err := h.seal(forGrant, grant{person, f.Challenge, h.d.Clock().Add(grantLasts).Unix()})
	switch {
	case err != nil:
		h.refuse(w, http.StatusInternalServerError, err)
	case f.Port == 0:
		showCode(w, code)
	default:
		back := url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", f.Port), Path: "/", RawQuery: url.Values{"code": {code}, "state": {f.CLIState}}.Encode()}
		http.Redirect(w, r, back.String(), http.StatusFound)
	}
}

// ask exchanges the provider's authorization code for an ID token, and verifies the token.
func (h *Handler) ask(r *http.Request, f flow, code string) (User, error) {
	p, err := h.known()
	if err != nil {
		return User{}, err
	}
	ctx := h.context(r.Context())
	answer, err := h.client(r, p).Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
	if err != nil {
		return User{}, fmt.Errorf("cannot exchange the authorization code with the identity provider: %w", err)
	}
	raw, ok := answer.Extra("id_token").(string)
	if !ok {
		return User{}, fmt.Errorf("the identity provider returned no id_token; it must support OpenID Connect, not only OAuth")
	}
	t, err := p.Verifier(&oidc.Config{ClientID: h.o.ClientID, Now: h.d.Clock}).Verify(ctx, raw)
	if err != nil {
		return User{}, fmt.Errorf("invalid ID token: %w", err)
	}
	if !same(t.Nonce, f.Nonce) {
		return User{}, fmt.Errorf("the ID token belongs to a different sign-in attempt")
	}
	claims := map[string]any{}
	if err := t.Claims(&claims); err != nil {
		return User{}, fmt.Errorf("cannot read the ID token: %w", err)
	}
	if len(groupsOf(claims, h.o.Claim)) == 0 && p.UserInfoEndpoint() != "" {
		if err := addUserInfo(ctx, p, answer, t.Subject, claims); err != nil { // the user can still match the role of *
			h.d.Log.Warn("cannot read the user's groups from the UserInfo endpoint", "error", err)
		}
	}
	return h.person(t.Subject, claims)
}

// addUserInfo adds the claims of the UserInfo endpoint, which is the only place where some providers list groups.
func addUserInfo(ctx context.Context, p *oidc.Provider, token *oauth2.Token, subject string, claims map[string]any) error {
	info, err := p.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err != nil {
		return err
	}
	if info.Subject != subject { // OpenID Connect Core, section 5.3.2
		return fmt.Errorf("the response is for subject %q, expected %q", info.Subject, subject)
	}
	return info.Claims(&claims)
}

// redeem issues the token to the CLI.
func (h *Handler) redeem(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	var g grant
	err := h.unseal(forGrant, strings.TrimSpace(r.PostFormValue("code")), &g)
	if err != nil || g.Until < h.d.Clock().Unix() || !same(g.Challenge, ChallengeOf(r.PostFormValue("verifier"))) {
		http.Error(w, fmt.Sprintf("the code is invalid or more than %d minutes old; sign in again", int(grantLasts.Minutes())), http.StatusForbidden)
		return
	}
	token, expires, err := h.d.Issue(r.Context(), g.Person, h.o.Lasts)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, Issued{g.Person, token, expires})
}

// ChallengeOf returns the challenge that the CLI derives from its secret.
func ChallengeOf(verifier string) string {
	sum := sha256.Sum256([]byte(verifier))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

func random() string { return rand.Text() }

func same(a, b string) bool { return a != "" && subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
