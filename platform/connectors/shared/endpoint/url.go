package endpoint

import (
	"net/url"
	"strings"

	"github.com/weirstream/weir/platform/base/auth/secrets"
)

// expandURL replaces the secret references in a URL with their values, encoded for their position.
func expandURL(template string, secret func(namespace, name string) (string, error)) (string, error) {
	var expanded string
	for _, part := range strings.SplitAfter(template, "}") { // a part can end with a reference
		literal, _, _ := strings.Cut(part, "${")
		part, err := secrets.Expand(part, func(namespace, name string) (string, error) {
			value, err := secret(namespace, name)
			return escapeAfter(expanded+literal, strings.TrimSpace(value)), err
		})
		if err != nil {
			return "", err
		}
		expanded += part
	}
	return strings.TrimSpace(expanded), nil
}

// escapeAfter encodes a value that follows a prefix, if the value is part of the path or of a query parameter's value.
// Otherwise the value supplies URL syntax itself, such as a host or a whole query string.
func escapeAfter(prefix, value string) string {
	address, query, inQuery := strings.Cut(prefix, "?")
	_, hostAndPath, _ := strings.Cut(address, "://")
	switch {
	case inQuery && strings.Contains(query[strings.LastIndexByte(query, '&')+1:], "="):
		return strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
	case !inQuery && strings.Contains(hostAndPath, "/"):
		return (&url.URL{Path: value}).EscapedPath()
	}
	return value
}
