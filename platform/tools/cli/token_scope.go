package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
)

// scopeFlags are the flags that describe an application token.
type scopeFlags struct {
	publish, read, call []string
	webhook             weirv1.TokenWebhook
	oidc                weirv1.TokenOIDC
}

func (s *scopeFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&s.publish, "publish", nil, "topics that an app token can publish to")
	f.StringSliceVar(&s.read, "read", nil, "materialized views that an app token can look up and subscribe to")
	f.StringSliceVar(&s.call, "call", nil, "function types that an app token can call, such as com.example/cart")
	f.StringVar(&s.webhook.Style, "webhook", "", "accept signed requests for the topic of --publish: standard, github or stripe")
	f.StringVar(&s.webhook.Secret, "webhook-secret", "", "name of the secret that contains the webhook's signing secret")
	f.StringVar(&s.oidc.Issuer, "oidc-issuer", "", "issuer URL of a provider whose users can read their own rows of the views of --read")
	f.StringVar(&s.oidc.Audience, "oidc-audience", "", "client ID for which the users' ID tokens are issued")
	f.StringToStringVar(&s.oidc.Claims, "oidc-bind", nil, "leading key columns and the claims that they must equal, such as user_id=sub")
	cmd.MarkFlagsRequiredTogether("webhook", "webhook-secret")
	cmd.MarkFlagsRequiredTogether("oidc-issuer", "oidc-audience", "oidc-bind")
}

// apply adds the scope to a request.
func (s *scopeFlags) apply(cmd *cobra.Command, r *weirv1.CreateTokenRequest) error {
	given := cmd.Flags().Changed
	if !given("publish") && !given("read") && !given("call") && !given("webhook") && !given("oidc-issuer") {
		return nil
	}
	if r.GetRole() != "app" {
		return usageError(errors.New("only an app token can be limited to topics, views and functions"), "use --role app")
	}
	r.Scope = &weirv1.TokenScope{Publish: s.publish, Read: s.read, Call: s.call}
	if given("webhook") {
		r.Scope.Webhook = &s.webhook
	}
	if given("oidc-issuer") {
		r.Scope.Oidc = &s.oidc
	}
	return nil
}

// roleText returns a token's role, followed by its scope.
func roleText(t *weirv1.Token) string {
	s := t.GetScope()
	if s == nil {
		return t.GetRole()
	}
	var parts []string
	add := func(action string, names ...string) {
		if len(names) > 0 {
			parts = append(parts, action+" "+strings.Join(names, ","))
		}
	}
	add("publish", s.GetPublish()...)
	add("read", s.GetRead()...)
	add("call", s.GetCall()...)
	if s.GetWebhook() != nil {
		add("webhook at", auth.WebhooksPath+t.GetId())
	}
	if s.GetOidc() != nil {
		add("sessions at", auth.OIDCSessionsPath+t.GetId())
	}
	return t.GetRole() + " (" + strings.Join(parts, "; ") + ")"
}
