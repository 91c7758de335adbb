package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Limits of a token's scope.
const (
	MaxScopeNames     = 100 // topics, views and function types together
	MaxScopeNameBytes = 512
	MaxBoundColumns   = 8
)

// TokenScope lists everything that a token with RoleApp can do. The objects need not exist.
type TokenScope struct {
	Publish []string      `json:"publish,omitempty"` // topics
	Read    []string      `json:"read,omitempty"`    // materialized views
	Call    []string      `json:"call,omitempty"`    // function types
	Webhook *TokenWebhook `json:"webhook,omitempty"`
	OIDC    *TokenOIDC    `json:"oidc,omitempty"`
}

// TokenWebhook lets signed requests publish to the token's only topic.
type TokenWebhook struct {
	Style  string `json:"style"`
	Secret string `json:"secret"` // the name of a secret in the token's namespace
}

// TokenOIDC lets the users of an identity provider obtain session tokens for the token's views.
type TokenOIDC struct {
	Issuer   string            `json:"issuer"`
	Audience string            `json:"audience"`
	Claims   map[string]string `json:"claims"` // claim names by key column
}

// checkScope enforces that exactly the tokens with RoleApp have a scope. A process that ignores scopes does not know that
// role either, so it grants nothing.
func (c *CreateToken) checkScope() error {
	switch {
	case c.Role != RoleApp && c.Scope == nil:
		return nil
	case c.Role != RoleApp:
		return fmt.Errorf("a scope requires the role %s", RoleApp)
	case c.Scope == nil || c.Namespace == "":
		return fmt.Errorf("the role %s requires a namespace and at least one topic, view or function type", RoleApp)
	}
	return c.Scope.check()
}

func (s *TokenScope) check() error {
	names := slices.Concat(s.Publish, s.Read, s.Call)
	if len(names) == 0 || len(names) > MaxScopeNames {
		return fmt.Errorf("the scope must list between 1 and %d topics, views and function types, got %d", MaxScopeNames, len(names))
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "*") }) {
		return errors.New("wildcards are not supported in a scope; list each name")
	}
	if w := s.Webhook; w != nil {
		if len(s.Publish) != 1 {
			return fmt.Errorf("a webhook requires exactly one topic to publish to, got %d", len(s.Publish))
		}
		names = append(names, w.Style, w.Secret)
	}
	if o := s.OIDC; o != nil {
		if len(s.Read) == 0 || o.Audience == "" || len(o.Claims) == 0 || len(o.Claims) > MaxBoundColumns {
			return fmt.Errorf("an identity provider requires a view to read, an audience, and claims for 1 to %d key columns", MaxBoundColumns)
		}
		names = append(names, o.Issuer, o.Audience)
		for column, claim := range o.Claims {
			names = append(names, column, claim)
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return name == "" || len(name) > MaxScopeNameBytes }) {
		return fmt.Errorf("each name in the scope must be between 1 and %d bytes long", MaxScopeNameBytes)
	}
	return nil
}
