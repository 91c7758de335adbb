package http

import (
	"net/http"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// requestHeader returns the headers that the options token and headers.* add to every request. It rejects those that
// net/http would refuse to send. Errors omit the values, which may be secret.
func requestHeader(spec connector.Spec, v connector.Values) (http.Header, error) {
	const invalidValue = "the value contains a line break or another control character"
	header := http.Header{}
	if token := v.Text("token"); token != "" {
		if !validHeaderValue(token) {
			return nil, spec.Fault("token", invalidValue)
		}
		header.Set("Authorization", "Bearer "+token)
	}
	for _, option := range v.Given() {
		name, ok := strings.CutPrefix(option, "headers.")
		switch {
		case !ok:
		case !validHeaderName(name):
			return nil, spec.Fault(option, "invalid HTTP header name %q", name)
		case !validHeaderValue(v.Text(option)):
			return nil, spec.Fault(option, invalidValue)
		default:
			header.Set(name, v.Text(option))
		}
	}
	return header, nil
}

// validHeaderName reports whether name is a token as defined by RFC 9110.
func validHeaderName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) })
}

func validHeaderValue(value string) bool {
	return !strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
}
