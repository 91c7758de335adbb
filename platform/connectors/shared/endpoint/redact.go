package endpoint

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
)

const (
	// RedactedHeader lists the credentials that were removed from a successful response.
	RedactedHeader = "weir-redacted"
	// tokenName stands for an OAuth access token in RedactedHeader.
	tokenName = "oauth-token"
	// warnInterval is the minimum time between warnings about redacted responses.
	warnInterval = time.Minute
)

// secret is a value that error messages and unsuccessful responses must not contain.
type secret struct {
	name       string
	pattern    *regexp.Regexp
	credential bool // successful responses must not contain it either
}

// secretsOf returns the secrets of a configuration, longest first, because one can contain another.
func secretsOf(declared Config, values map[string]string) (all []secret) {
	credentials := declared.credentialNames(values)
	for name, value := range values {
		if len(value) >= secrets.MinPatternBytes {
			all = append(all, secret{name, secrets.Pattern(value), credentials[name] && !slices.Contains(declared.UnredactedSecrets, name)})
		}
	}
	slices.SortFunc(all, func(a, b secret) int {
		return cmp.Or(len(values[b.name])-len(values[a.name]), strings.Compare(a.name, b.name))
	})
	return all
}

// redact removes all secrets and access tokens, which servers often quote in their error messages.
func (c *connection) redact(text string) string {
	text = c.tokens.Redact(text)
	for _, s := range c.secrets {
		text = s.pattern.ReplaceAllLiteralString(text, secrets.Redacted)
	}
	return text
}

// redactBody also removes the session token of a signed request, which AWS quotes if it rejects the signature.
func (c *connection) redactBody(r *http.Request, status int, body []byte) string {
	text := c.redact(string(body))
	if token := r.Header.Get("X-Amz-Security-Token"); token != "" && status >= http.StatusBadRequest {
		text = secrets.Pattern(token).ReplaceAllLiteralString(text, secrets.Redacted)
	}
	return text
}

// redactCredentials removes the credentials from a text, and adds the names of those that it found to a list.
func (c *connection) redactCredentials(text string, found *[]string) string {
	if clean := c.tokens.Redact(text); clean != text {
		text, *found = clean, append(*found, tokenName)
	}
	for _, s := range c.secrets {
		if s.credential && s.pattern.MatchString(text) {
			text, *found = s.pattern.ReplaceAllLiteralString(text, secrets.Redacted), append(*found, s.name)
		}
	}
	return text
}

// response converts what the server has sent. A successful response is changed only if it contains a credential, and a
// header and a warning then report the change.
func (c *Client) response(conn *connection, sent *http.Request, received *http.Response, body []byte) Response {
	response := Response{Status: received.StatusCode, Headers: map[string]string{}}
	var found []string
	redact := conn.redact
	if response.Status/100 == 2 {
		redact = func(text string) string { return conn.redactCredentials(text, &found) }
		response.Body = []byte(redact(string(body)))
	} else {
		response.Body = []byte(conn.redactBody(sent, response.Status, body))
	}
	for name, values := range received.Header {
		response.Headers[strings.ToLower(name)] = redact(strings.Join(values, ", "))
	}
	if slices.Sort(found); len(found) > 0 {
		found = slices.Compact(found)
		response.Headers[RedactedHeader] = strings.Join(found, ", ")
		c.warnRedacted(found)
	}
	return response
}

func (c *Client) warnRedacted(names []string) {
	count, now, last := c.redactions.Add(1), time.Now(), c.warnedAt.Load()
	if c.env.Warn == nil || last != nil && now.Sub(*last) < warnInterval || !c.warnedAt.CompareAndSwap(last, &now) {
		return
	}
	warning := fmt.Sprintf("endpoint %s: replaced %s with %s in a successful response (%d so far)", c.name, strings.Join(names, ", "), secrets.Redacted, count)
	if !slices.Equal(names, []string{tokenName}) {
		warning += "; if a secret is not a credential, list it in unredacted_secrets (unredacted-secrets in SQL)"
	}
	c.env.Warn(warning)
}
