package wasmhost

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"unicode"
)

func TestTheHostSearchesOrDeclines(t *testing.T) {
	const all = math.MaxInt32
	for name, c := range map[string]struct {
		pattern, version, text string
		limit, found           int
		offsets                []int32
	}{
		"groups":                 {`(a)|(b)`, unicode.Version, "xab", all, 2, []int32{1, 2, 1, 2, -1, -1, 2, 3, -1, -1, 2, 3}},
		"limit":                  {`a`, unicode.Version, "aaa", 2, 2, []int32{0, 1, 1, 2}},
		"no match":               {`a`, unicode.Version, "", all, 0, nil},
		"ASCII in any version":   {`\pL`, "1.0.0", "1a", all, 1, []int32{1, 2}},
		"another Unicode":        {`\pL`, "1.0.0", "é", all, declined, nil},
		"invalid":                {`(`, unicode.Version, "", all, declined, nil},
		"more matches than fit":  {`a`, unicode.Version, strings.Repeat("a", 200), all, declined, nil},
		"long text":              {`b`, unicode.Version, strings.Repeat("a", maxSearchSteps), 1, declined, nil},
		"quadratic":              {`a*b|a`, unicode.Version, strings.Repeat("a", 20_000), 100, declined, nil},
		"long pattern":           {strings.Repeat("(?:)", maxPatternBytes), unicode.Version, "", 1, declined, nil},
		"large compiled pattern": {`\pL{1000}`, unicode.Version, "", 1, declined, nil},
	} {
		dst := make([]byte, 1024)
		found := new(patterns).find([]byte(c.pattern), []byte(c.version), []byte(c.text), c.limit, dst)
		offsets := make([]int32, len(c.offsets))
		if _, err := binary.Decode(dst, binary.LittleEndian, offsets); err != nil || found != c.found || !slices.Equal(offsets, c.offsets) {
			t.Errorf("%s: got %d matches at %v, %v; want %d at %v", name, found, offsets, err, c.found, c.offsets)
		}
	}
}

func TestAnInstanceKeepsALimitedNumberOfPatterns(t *testing.T) {
	var ps patterns
	for i := range 2 * maxPatterns {
		if compiled := ps.get(fmt.Append(nil, i)) != nil; compiled != (i < maxPatterns) {
			t.Fatalf("pattern %d: compiled is %v", i, compiled)
		}
	}
	if len(ps.bySource) != maxPatterns || ps.get([]byte("0")) == nil {
		t.Errorf("%d patterns remain, and the first is %v", len(ps.bySource), ps.get([]byte("0")))
	}
}
