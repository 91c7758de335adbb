package csv

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/platform/record/format/scalar"
)

// plain normalizes a number to a decimal point and no thousands separators. Thousands separators are accepted only if the options specify
// the decimal separator.
func (d *Decoder) plain(t []byte) (number []byte, reason string) {
	if d.options.Decimal == "" {
		if d.guessed && d.delimiter == ';' && twoValued(t) {
			return nil, fmt.Sprintf(`%q is ambiguous in a semicolon-separated file, because its separator could be a decimal or a thousands separator: set decimal_separator to "." or ","`, t)
		}
		return t, ""
	}
	return d.numbers.Plain(t)
}

// twoValued reports whether a number has another value if points are thousands separators: 1.234, but not 0.234, 12.5 or 1234.567.
func twoValued(t []byte) bool {
	if len(t) > 0 && (t[0] == '-' || t[0] == '+') {
		t = t[1:]
	}
	before, behind, ok := bytes.Cut(t, []byte{'.'})
	return ok && len(behind) == 3 && scalar.AllDigits(behind) && len(before) >= 1 && len(before) <= 3 && before[0] != '0' && scalar.AllDigits(before)
}
