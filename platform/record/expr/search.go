package expr

import (
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// located returns the position of a substring at or after a position, both 1-based, or 0 if there is none. An empty
// substring is always at 1.
func located(s, part string, from int64) int64 {
	if part == "" {
		return 1
	}
	from = max(from, 1)
	rest := cut(s, from-1, int64(runes(s)))
	at := strings.Index(rest, part)
	if at < 0 {
		return 0
	}
	return from + int64(runes(rest[:at]))
}

// occurring returns the position of the nth occurrence of a substring, or 0. It searches forward from a position, or
// backward from one that counts from the end.
func occurring(s, part string, from, nth int64) int64 {
	if from == 0 || nth < 1 {
		return 0
	}
	if from > 0 {
		if part == "" {
			return 1
		}
		for rest := cut(s, from-1, int64(len(s))); ; {
			at := strings.Index(rest, part)
			if at < 0 {
				return 0
			}
			if nth--; nth == 0 {
				return int64(runes(s[:len(s)-len(rest)+at])) + 1
			}
			rest = rest[at+1:] // occurrences can overlap
		}
	}
	at := int64(runes(s)) + from + 1
	for offset := len(cut(s, 0, max(at, 1)-1)); at > 0; at-- {
		if strings.HasPrefix(s[offset:], part) {
			if nth--; nth == 0 {
				return at
			}
		}
		_, size := utf8.DecodeLastRuneInString(s[:offset])
		offset -= size
	}
	return 0
}

// urlPattern splits a URL into its undecoded scheme, authority, path, query and fragment.
var urlPattern = lazyregexp.New(`(?s)^([a-zA-Z][a-zA-Z0-9+.-]*):(?://([^/?#]*))?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$`)

// urlPart returns a part of a URL without decoding it.
func urlPart(e *Eval, u *unit, i int32, a []*Vector) {
	address := strings.TrimFunc(a[0].Texts[i], func(r rune) bool { return r <= ' ' })
	parts := urlPattern.FindStringSubmatchIndex(address)
	if parts == nil {
		u.null(e, i)
		return
	}
	group := func(n int) (string, bool) {
		if parts[2*n] < 0 {
			return "", false
		}
		return address[parts[2*n]:parts[2*n+1]], true
	}
	scheme, _ := group(1)
	authority, _ := group(2)
	path, _ := group(3)
	query, asks := group(4)
	user, host, known := strings.Cut(authority, "@")
	if !known {
		user, host = "", authority
	}
	if at := strings.LastIndexByte(host, ':'); at >= 0 && !strings.HasSuffix(host, "]") {
		host = host[:at]
	}
	value, ok := "", true
	switch a[1].Texts[i] {
	case "HOST":
		value, ok = host, host != ""
	case "PATH":
		value = path
	case "QUERY":
		value, ok = query, asks
	case "REF":
		value, ok = group(5)
	case "PROTOCOL":
		value = scheme
	case "FILE":
		if value = path; asks {
			value += "?" + query
		}
	case "AUTHORITY":
		value, ok = authority, authority != ""
	case "USERINFO":
		value, ok = user, known
	default:
		ok = false
	}
	if len(a) == 3 {
		wanted := a[1].Texts[i] == "QUERY"
		value, ok = "", false
		for _, p := range strings.Split(query, "&") {
			if k, v, has := strings.Cut(p, "="); wanted && has && k == a[2].Texts[i] {
				value, ok = v, true
				break
			}
		}
	}
	if u.out.Texts[i] = value; !ok {
		u.null(e, i)
	}
}
