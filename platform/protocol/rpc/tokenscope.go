package rpc

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// scopeOf converts a requested scope, and makes the checks that the catalog cannot make.
func (h *tokenHandler) scopeOf(ctx context.Context, namespace string, m *weirv1.TokenScope) (*catalog.TokenScope, error) {
	s := &catalog.TokenScope{Publish: m.GetPublish(), Read: m.GetRead(), Call: m.GetCall()}
	for _, name := range s.Call {
		if err := functions.CheckType(name); err != nil {
			return nil, problem.Refuse(catalog.ErrInvalid, "%w", err)
		}
	}
	if w := m.GetWebhook(); w != nil {
		s.Webhook = &catalog.TokenWebhook{Style: w.GetStyle(), Secret: w.GetSecret()}
		if _, err := webhookKey(h.node.View(), h.secrets, namespace, s.Webhook); err != nil {
			return nil, err
		}
	}
	if o := m.GetOidc(); o != nil {
		if auth.From(ctx).Namespace != "" {
			return nil, problem.Refuse(auth.ErrDenied, "only a cluster-wide admin can add an identity provider, because the controllers connect to it")
		}
		if !signin.ValidIssuer(o.GetIssuer()) {
			return nil, problem.Refuse(catalog.ErrInvalid, "invalid issuer %.200q: expected the https:// issuer URL of the identity provider", o.GetIssuer())
		}
		s.OIDC = &catalog.TokenOIDC{Issuer: o.GetIssuer(), Audience: o.GetAudience(), Claims: o.GetClaims()}
	}
	return s, nil
}

func scopeMessage(s *catalog.TokenScope) *weirv1.TokenScope {
	if s == nil {
		return nil
	}
	out := &weirv1.TokenScope{Publish: s.Publish, Read: s.Read, Call: s.Call}
	if w := s.Webhook; w != nil {
		out.Webhook = &weirv1.TokenWebhook{Style: w.Style, Secret: w.Secret}
	}
	if o := s.OIDC; o != nil {
		out.Oidc = &weirv1.TokenOIDC{Issuer: o.Issuer, Audience: o.Audience, Claims: o.Claims}
	}
	return out
}
