package endpoint

import (
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// Where a secret is used decides whether it is a credential. Only a host name is not, because DNS and TLS reveal it, and
// successful responses contain it as data. See ADR 120.

var (
	secretReference = lazyregexp.New(`\$\{secret:[^/}]*/([^}]*)\}`)
	// urlOrigin matches the scheme, host and port, and the delimiter after them. It does not match a URL with a user name.
	urlOrigin = lazyregexp.New(`^https?://[^/?#@]*(/|$|[?#])`)
	// generatedLabel matches a host name that can be the only protection of a server, such as that of a Lambda function URL.
	generatedLabel = lazyregexp.New(`[[:alnum:]]{20}|[[:xdigit:]]{12}`)
)

// credentialNames returns the names of the secrets that a configuration uses as credentials.
func (c Config) credentialNames(values map[string]string) map[string]bool {
	names := map[string]bool{}
	for _, url := range []string{c.URL, c.OAuth.TokenURL} {
		expanded, ends := expandWithOffsets(strings.TrimSpace(url), values)
		origin := len(urlOrigin.FindString(expanded))
		for name, end := range ends {
			names[name] = names[name] || end > origin || generatedLabel.MatchString(values[name])
		}
	}
	c.URL, c.OAuth.TokenURL = "", ""
	_, _ = c.MapStrings(func(text string) (string, error) { // cannot fail
		for _, m := range secretReference.FindAllStringSubmatch(text, -1) {
			names[m[1]] = true
		}
		return text, nil
	})
	return names
}

// expandWithOffsets replaces the secret references in a text, and returns the offset at which each secret last ends.
func expandWithOffsets(text string, values map[string]string) (expanded string, ends map[string]int) {
	ends, end := map[string]int{}, 0
	for _, m := range secretReference.FindAllStringSubmatchIndex(text, -1) {
		name := text[m[2]:m[3]]
		expanded += text[end:m[0]] + values[name]
		ends[name], end = len(expanded), m[1]
	}
	return expanded + text[end:], ends
}
