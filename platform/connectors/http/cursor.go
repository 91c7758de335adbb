package http

import (
	"net/url"
	"strings"
)

// withCursor replaces the placeholders in a URL. The cursor is data, so it cannot add a path segment or a parameter.
func withCursor(template, cursor string) string {
	inQuery := url.QueryEscape(cursor)
	inPath := strings.ReplaceAll(inQuery, "+", "%20")
	if cursor == "." || cursor == ".." {
		inPath = strings.Repeat("%2E", len(cursor))
	}
	path, _, _ := strings.Cut(template, "?")
	return strings.ReplaceAll(path, placeholder, inPath) + strings.ReplaceAll(template[len(path):], placeholder, inQuery)
}
