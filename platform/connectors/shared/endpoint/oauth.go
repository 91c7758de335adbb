package endpoint

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/oauth"
)

// OAuth configures the OAuth 2.0 client credentials grant.
type OAuth struct {
	TokenURL     string `json:"token_url"`
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"`
	Scope        string `json:"scope,omitempty"`
	Audience     string `json:"audience,omitempty"`
	CA           string `json:"ca,omitempty"` // of the token server, in PEM format
}

func (c Config) validateOAuth() error {
	switch o := c.OAuth; {
	case o == OAuth{}:
		return nil
	case o.TokenURL == "" || o.ClientID == "" || o.ClientSecret == "":
		return errors.New("OAuth requires a token URL, a client ID and a client secret")
	case !oauth.ValidURL(strings.TrimSpace(o.TokenURL)):
		return errors.New("the OAuth token URL must start with http:// or https:// and contain a host")
	case c.AWS != AWS{}:
		return errors.New("OAuth cannot be combined with AWS signing")
	}
	for name := range c.Headers {
		if strings.EqualFold(name, "Authorization") {
			return errors.New("OAuth cannot be combined with an API key or an Authorization header")
		}
	}
	_, err := c.tokenTLS()
	return err
}

// tokenTLS returns the TLS configuration for the token server, which also receives the endpoint's client certificate.
func (c Config) tokenTLS() (*tls.Config, error) {
	c.CA = c.OAuth.CA
	config, err := c.tls()
	if err != nil {
		return nil, fmt.Errorf("OAuth: %w", err)
	}
	return config, nil
}

// tokenSource returns the source of tokens for a configuration whose secrets have been expanded.
func (c Config) tokenSource(env Env) (*oauth.Source, error) {
	secure, err := c.tokenTLS()
	if err != nil {
		return nil, err
	}
	o, trim := c.OAuth, strings.TrimSpace
	return oauth.NewSource(oauth.Grant{
		TokenURL: trim(o.TokenURL), ClientID: trim(o.ClientID), ClientSecret: trim(o.ClientSecret), Scope: o.Scope, Audience: trim(o.Audience),
		Client: oauth.NewClient(env.Dial, env.Proxy, secure),
	}), nil
}
