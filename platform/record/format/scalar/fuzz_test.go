package scalar

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// plainTime is what RFC 3339 and the standard library have in common: no leap
// second, no blank for the T, offsets below a day.
var plainTime = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:[0-5]\d(\.\d+)?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$`)

func FuzzTimesAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"2001-01-01T00:47:00Z", "1969-12-31T23:59:59.9999999+14:00", "2000-02-30T00:00:00Z", "0000-01-01T00:00:00-00:01", "2001-01-01 00:00:60z", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, p := ParseTime([]byte(text))
		if !plainTime.MatchString(text) {
			return // it must not panic
		}
		want, err := time.Parse(time.RFC3339, text)
		if (err == nil) != (p == "") {
			t.Fatalf("%q: problem %q, the standard library says %v", text, p, err)
		}
		if err == nil && got != want.UnixMicro() {
			t.Fatalf("%q: %d, want %d", text, got, want.UnixMicro())
		}
	})
}

func FuzzDecimalsAgreeWithMathBig(f *testing.F) {
	for _, s := range []string{"12.34", "-0", "1e3", "99999999999999999999999999999999999999", ".5", "5.", "+1", "1e-400"} {
		f.Add(s, 20, 4)
	}
	number := regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,3})?$`)
	f.Fuzz(func(t *testing.T, text string, precision, scale int) {
		if precision < 1 || precision > 38 || scale < 0 || scale > precision {
			return
		}
		v, p := ParseDecimal([]byte(text), precision, scale)
		if !number.MatchString(text) {
			if p == "" && !strings.ContainsAny(text, "eE") {
				t.Fatalf("%q was read as %v", text, v)
			}
			return // long exponents: it must not panic nor take for ever
		}
		want, ok := new(big.Rat).SetString(text)
		if !ok {
			t.Fatalf("%q is no number to math/big", text)
		}
		want.Mul(want, new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)))
		limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
		fits := want.IsInt() && new(big.Int).Abs(want.Num()).Cmp(limit) < 0
		if fits != (p == "") || fits && v.Big().Cmp(want.Num()) != 0 {
			t.Fatalf("%q in decimal(%d,%d): %s (%q), want %s", text, precision, scale, v.Big(), p, want)
		}
	})
}

func FuzzCountsOfTimeAgreeWithMathBig(f *testing.F) {
	for _, s := range []string{"1797611424.1173978", "-0.0000001", "1.7976114241173978e9", "-1e-9", "1.00000000000000000000000000000000000000000001"} {
		f.Add(s, 6)
	}
	number := regexp.MustCompile(`^-?\d+(\.\d+)?([eE][+-]?\d{1,2})?$`)
	f.Fuzz(func(t *testing.T, text string, scale int) {
		got, p := ScaleTime([]byte(text), scale%7)
		if !number.MatchString(text) {
			return // it must not panic
		}
		r, ok := new(big.Rat).SetString(text)
		if !ok {
			t.Fatalf("%q is no number to math/big", text)
		}
		ten := new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale%7, -(scale%7)))), nil))
		if scale%7 < 0 {
			ten.Inv(ten)
		}
		r.Mul(r, ten)
		want := new(big.Int).Div(r.Num(), r.Denom()) // Euclidean, so it rounds down
		if fits := want.IsInt64(); fits != (p == "") || fits && got != want.Int64() {
			t.Fatalf("%q by 10^%d: %d (%s), want %s", text, scale%7, got, p, want)
		}
	})
}

func FuzzLenientSpellingsAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"2024-6-1", "2023-2-29", "2024-06-1-", "tRue", "FALSE", "yes", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		days, p := ParseUnpaddedDate([]byte(text), '-')
		if want, err := time.Parse("2006-1-2", text); p == "" && (err != nil || want.Unix() != int64(days)*86400) {
			t.Fatalf("%q: day %d, want %v (%v)", text, days, want, err)
		}
		if v, ok := ParseBool([]byte(text)); ok && !strings.EqualFold(text, strconv.FormatBool(v)) {
			t.Fatalf("%q was read as %t", text, v)
		}
	})
}
