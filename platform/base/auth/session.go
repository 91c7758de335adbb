package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// A session token is sessionPrefix followed by a compact JWS, whose key ID names the application token that it derives
// from. The server stores nothing for it. ParseToken rejects this form, and so do older processes.
const sessionPrefix = Prefix + "session_"

// Limits of session tokens.
const (
	DefaultSessionTTL = 15 * time.Minute
	MaxSessionTTL     = 24 * time.Hour
	maxSessionBytes   = 4 << 10
)

// Session is the content of a session token.
type Session struct {
	Views   []string  `json:"views,omitempty"` // empty for all views of the parent token
	Binding Binding   `json:"bind"`
	Expires time.Time `json:"expires"`
}

// sessionKey derives the signing key from two values: workers have only the cluster key, and backups only the hash.
func sessionKey(parent *catalog.Token, clusterKey string) []byte {
	mac := hmac.New(sha256.New, parent.Hash[:])
	mac.Write([]byte("weir session\x00" + clusterKey))
	return mac.Sum(nil)
}

// grant returns the session's permissions, which never exceed those of its parent.
func (s *Session) grant(parent *catalog.Token) (*Grant, error) {
	holder := PrincipalOf(parent)
	if parent.Scope == nil || len(parent.Scope.Read) == 0 {
		return nil, holder.OutOfScope("create a session, because it cannot read any view")
	}
	for _, view := range s.Views {
		if err := holder.Permit(Read, view); err != nil {
			return nil, err
		}
	}
	if n := len(s.Binding); n == 0 || n > catalog.MaxBoundColumns {
		return nil, fmt.Errorf("a session must bind between 1 and %d key columns, got %d: %w", catalog.MaxBoundColumns, n, catalog.ErrInvalid)
	}
	for column, value := range s.Binding {
		// NULL and the empty string usually stand for a missing user, and all such sessions would share their rows.
		if text := string(value); text == "" || text == `""` || text == "null" || text[0] == '[' || text[0] == '{' {
			return nil, fmt.Errorf("the value of bound column %.80q must be a non-empty string, a number or a boolean: %w", column, catalog.ErrInvalid)
		}
	}
	views := s.Views
	if len(views) == 0 {
		views = parent.Scope.Read
	}
	return &Grant{Objects: map[Action][]string{Read: views}, Binding: s.Binding, Expires: s.Expires}, nil
}

// Sign returns the session's token.
func (s *Session) Sign(parent *catalog.Token, clusterKey string) (string, error) {
	if _, err := s.grant(parent); err != nil {
		return "", err
	}
	payload, err := json.Marshal(s)
	if err != nil {
		return "", err
	}
	key := jose.SigningKey{Algorithm: jose.HS256, Key: sessionKey(parent, clusterKey)}
	signer, err := jose.NewSigner(key, new(jose.SignerOptions).WithHeader("kid", parent.ID))
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	text, err := signed.CompactSerialize()
	if len(text) > maxSessionBytes {
		return "", fmt.Errorf("the session token would exceed the limit of %d bytes: %w", maxSessionBytes, catalog.ErrTooLarge)
	}
	return sessionPrefix + text, err
}

// IdentifyWithSessions is like Identify, but also accepts session tokens. Their principal has the ID of the parent token.
func IdentifyWithSessions(header string, find Lookup, clusterKey string, now time.Time) (Principal, error) {
	scheme, text, _ := strings.Cut(header, " ")
	text, isSession := strings.CutPrefix(strings.TrimSpace(text), sessionPrefix)
	if !isSession || !strings.EqualFold(scheme, "Bearer") {
		return Identify(header, find, now)
	}
	session, parent := verifySession(text, find, clusterKey)
	if session == nil {
		return Principal{}, &Refusal{ErrUnauthenticated, "invalid session token", renewHint}
	}
	grant, err := session.grant(parent)
	if err == nil {
		err = Good(parent, now)
	}
	if err != nil {
		return Principal{}, err
	}
	p := Principal{ID: parent.ID, Role: catalog.RoleApp, Namespace: parent.Namespace, Grant: grant}
	if err := p.CheckSession(now); err != nil {
		return Principal{}, err
	}
	return p, nil
}

// verifySession returns nil unless the token has a valid signature.
func verifySession(text string, find Lookup, clusterKey string) (*Session, *catalog.Token) {
	if len(text) > maxSessionBytes {
		return nil, nil
	}
	signed, err := jose.ParseSignedCompact(text, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil {
		return nil, nil
	}
	parent, ok := find(signed.Signatures[0].Header.KeyID)
	if !ok {
		return nil, nil
	}
	var s Session
	if payload, err := signed.Verify(sessionKey(parent, clusterKey)); err != nil || json.Unmarshal(payload, &s) != nil {
		return nil, nil
	}
	return &s, parent
}

const renewHint = "request a new session token from the application"

// ErrSessionExpired is routine, so it does not count as a failed attempt to authenticate.
var ErrSessionExpired error = &Refusal{ErrUnauthenticated, "the session token has expired", renewHint}

// CheckSession returns an error if the principal has a session token that has expired.
func (p Principal) CheckSession(now time.Time) error {
	if p.Binding() != nil && !now.Before(p.Grant.Expires) {
		return ErrSessionExpired
	}
	return nil
}
