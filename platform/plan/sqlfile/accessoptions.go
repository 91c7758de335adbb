package sqlfile

import (
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// oauthPrefix starts the names of the OAuth options, which can reference secrets.
const oauthPrefix = "oauth."

// accessOption sets an option that the planner validates with the rest of its endpoint.
type accessOption func(c *endpoint.Config, value string)

// accessOptions are the options that models share with the endpoints of functions.
var accessOptions = map[string]accessOption{
	oauthPrefix + "token-url":     func(c *endpoint.Config, v string) { c.OAuth.TokenURL = v },
	oauthPrefix + "client-id":     func(c *endpoint.Config, v string) { c.OAuth.ClientID = v },
	oauthPrefix + "client-secret": func(c *endpoint.Config, v string) { c.OAuth.ClientSecret = v },
	oauthPrefix + "scope":         func(c *endpoint.Config, v string) { c.OAuth.Scope = v },
	oauthPrefix + "audience":      func(c *endpoint.Config, v string) { c.OAuth.Audience = v },
	oauthPrefix + "ca":            func(c *endpoint.Config, v string) { c.OAuth.CA = v },
	"unredacted-secrets": func(c *endpoint.Config, v string) {
		c.UnredactedSecrets = strings.FieldsFunc(v, func(r rune) bool { return r == ',' || r == ';' || r == ' ' })
	},
}

// withAccessOptions adds accessOptions to a table of options.
func withAccessOptions[Option any](options map[string]Option, adapt func(accessOption) Option) map[string]Option {
	for name, set := range accessOptions {
		options[name] = adapt(set)
	}
	return options
}
