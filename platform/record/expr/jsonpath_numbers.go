package expr

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/theory/jsonpath/spec"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// The JSON path library compares numbers as float64, which cannot distinguish neighboring integers from 2^53 on. A filter only
// compares, so each such number in the path and the document is replaced by a substitute that has the same rank and is exact.

const (
	firstInexact = 1 << 53
	// maxExactBytes is the length above which a number is compared as a float64 anyway.
	maxExactBytes = 400
)

var (
	pathFilter = lazyregexp.New(`[\[,]\s*\?`)
	// jsonToken matches a string, a name or a number without its sign.
	jsonToken = lazyregexp.New(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[.\pL_]\w*|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?`)
)

// comparable returns the segments that follow the path's prefix, and the decoder for the values that their filters read.
func (p *path) comparable(doc string) ([]*spec.Segment, func(string) any) {
	if p.exactText == "" || !hasLongNumber(doc) && !hasLongNumber(p.exactText) {
		return p.rest, decoded
	}
	substitutes := substitutesIn(p.exactText, doc)
	substituted := func(s string) string {
		return jsonToken.ReplaceAllStringFunc(s, func(token string) string { return cmp.Or(substitutes[token], token) })
	}
	exact, err := parsePath(substituted(p.exactText))
	if err != nil || len(substitutes) == 0 {
		return p.rest, decoded
	}
	return exact.rest, func(v string) any { return decoded(substituted(v)) }
}

func hasLongNumber(s string) bool {
	const digitsOfFirstInexact = 16
	digits := 0
	for i := 0; i < len(s) && digits < digitsOfFirstInexact; i++ {
		if digits++; s[i] < '0' || s[i] > '9' {
			digits = 0
		}
	}
	return digits == digitsOfFirstInexact
}

// substitutesIn maps the large numbers in some texts to their substitutes.
func substitutesIn(texts ...string) map[string]string {
	values := map[string]*big.Rat{}
	for _, s := range texts {
		for _, token := range jsonToken.FindAllString(s, -1) {
			v, err := strconv.ParseFloat(token, 64)
			if err != nil || token[0] > '9' || v < firstInexact {
				continue
			}
			if values[token] = new(big.Rat).SetFloat64(v); len(token) <= maxExactBytes {
				values[token].SetString(token)
			}
		}
	}
	substitutes, next := map[string]string{}, int64(firstInexact)
	tokens := slices.SortedFunc(maps.Keys(values), func(a, b string) int { return values[a].Cmp(values[b]) })
	for i, token := range tokens {
		if i > 0 && values[token].Cmp(values[tokens[i-1]]) > 0 {
			next += 2 // the distance between two float64 values there
		}
		substitutes[token] = strconv.FormatInt(next, 10)
	}
	return substitutes
}
