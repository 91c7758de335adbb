package postgres

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

func TestOnlyCanonicalStringsArePreserved(t *testing.T) {
	for _, c := range []struct {
		oid                  uint32
		modifier             int
		preserved, converted string
	}{
		{numericOID, -1, `"-0.50"`, `"-0.00"`},
		{dateOID, -1, `"2024-01-02"`, `"2024-1-2"`},
		{timeOID, 0, `"01:02:03"`, `"01:02:03.4"`},
		{timestampOID, 2, `"2024-01-02 01:02:03.45"`, `"2024-01-02 01:02:03.456"`},
		{timestamptz, -1, `"2024-01-02 01:02:03.4+00"`, `"2024-01-02 01:02:03.40+00"`},
	} {
		s := (&column{kind: &kind{oid: c.oid}, modifier: c.modifier, anyScale: c.oid == numericOID}).storage(schema.Utf8)
		if !s.Preserves(c.preserved) || s.Preserves(c.converted) {
			t.Errorf("want %s to be preserved, but not %s", c.preserved, c.converted)
		}
	}
}
