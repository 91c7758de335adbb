package collation

import (
	"hash/crc32"
	"maps"
	"slices"
	"testing"
	"unicode"
	"unicode/utf8"
)

// The mysql connector's tests compare the keys with a server. If a new Go version changes the checksum through Citext, add
// its new letters to laterCapitals.
func TestKeysAreFrozen(t *testing.T) {
	sum := crc32.NewIEEE()
	for _, name := range append(slices.Sorted(maps.Keys(tables)), Citext, Bpchar, OfEnum([]string{" b", " a"})) {
		c, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		var keys []byte
		for r := range unicode.MaxRune + 1 {
			keys = c.AppendKey(keys, " "+string(r))
		}
		if !utf8.Valid(keys) || slices.Contains(keys, 0) {
			t.Errorf("a key of %s contains NUL or invalid UTF-8", name)
		}
		_, _ = sum.Write(keys)
	}
	if got := sum.Sum32(); got != 0xdc53689d {
		t.Errorf("the keys have the checksum %#x, so stored state would be invalid", got)
	}
}
