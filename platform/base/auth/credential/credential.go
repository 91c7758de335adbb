// Package credential recognizes the headers, options and URLs that contain credentials, which Weir must not store or show.
package credential

import (
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// minKeyBytes is the length from which a value under a neutral name, such as the URL parameter key, counts as an API key.
const minKeyBytes = 20

var (
	// words mark a credential anywhere in the name of a header, and at the end of other names.
	words = []string{
		"password", "passwd", "passphrase", "secret", "token", "jwt", "authorization", "cookie",
		"apikey", "authkey", "secretkey", "secretaccesskey", "privatekey", "subscriptionkey", "functionskey", "licensekey", "applicationkey",
	}
	headerWords = slices.Concat(words, []string{"credential", "accesskey", "oidcdata"})
	// keyParameters are the URL parameters that contain either a credential or something short, such as a record key.
	keyParameters = []string{"key", "code", "sig", "signature", "xamzsignature", "auth", "appid", "accesskey"}
)

// letters returns a name in lowercase, without separators.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

func endsWithWord(name string) bool {
	name = letters(name)
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasSuffix(name, w) })
}

// InHeader reports whether an HTTP header contains a credential. The signature of a request is not one.
func InHeader(name, value string) bool {
	name = letters(name)
	scheme, _, hasScheme := strings.Cut(value, " ")
	return slices.ContainsFunc(headerWords, func(w string) bool { return strings.Contains(name, w) }) ||
		strings.HasSuffix(name, "auth") || strings.HasSuffix(name, "authentication") || hasScheme && scheme == "Bearer"
}

// InOption reports whether an option contains a literal credential, judging by its name and value. If the option is
// declared, and so known not to be a secret as a whole, only the name of a header counts.
func InOption(name, value string, declared bool) bool {
	if inURL(value) {
		return true
	}
	if value == "" || secrets.HasRef(value) {
		return false
	}
	for _, prefix := range []string{".headers.", ".header."} {
		if _, header, ok := strings.Cut("."+name, prefix); ok {
			return InHeader(header, value)
		}
	}
	return !declared && endsWithWord(name)
}

var reference = lazyregexp.New(`\$\{secret:[^}]*\}`)

// inURL does not use url.Parse, which rejects references to secrets, placeholders and lists of hosts.
func inURL(text string) bool {
	scheme, rest, ok := strings.Cut(text, "://")
	if !ok || strings.ContainsAny(scheme, " \t\n\"") {
		return false
	}
	rest = reference.ReplaceAllString(rest, "{}")
	literal := func(value string) bool { return value != "" && !strings.Contains(value, "{") }
	rest, query, _ := strings.Cut(rest, "?")
	authority, _, _ := strings.Cut(rest, "/")
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		user, password, _ := strings.Cut(authority[:at], ":")
		if password != "" && !strings.Contains(password, "{}") || password == "" && strings.HasPrefix(scheme, "http") && literal(user) && len(user) >= minKeyBytes {
			return true
		}
	}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		name, _ = url.QueryUnescape(name)
		if literal(value) && (endsWithWord(name) || len(value) >= minKeyBytes && slices.Contains(keyParameters, letters(name))) {
			return true
		}
	}
	return false
}
