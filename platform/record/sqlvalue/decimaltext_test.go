package sqlvalue

import (
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/int128"
)

func TestRoundDecimalAgreesWithBigRat(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50000 {
		alphabet := []string{"0123456789", "9", "000000005", "49"}[random.IntN(4)]
		digits := func(n int) string {
			out := make([]byte, 1+random.IntN(n))
			for i := range out {
				out[i] = alphabet[random.IntN(len(alphabet))]
			}
			return string(out)
		}
		text := "-"[:random.IntN(2)] + digits(20) + "." + digits(50) + "e" + strconv.Itoa(random.IntN(9)-4)
		precision := min(1+random.IntN(60), maxDigits)
		scale := random.IntN(precision + 1)
		rat, _ := new(big.Rat).SetString(text)
		want, _ := new(big.Int).SetString(strings.Replace(rat.FloatString(scale), ".", "", 1), 10)
		fits := len(strings.TrimPrefix(want.String(), "-")) <= precision
		if got, p := RoundDecimal([]byte(text), precision, scale); fits != (p == "") || fits && got.Big().Cmp(want) != 0 {
			t.Fatalf("RoundDecimal(%s, %d, %d) = %s, %q, want %s", text, precision, scale, got.Big(), p, want)
		}
	}
}

func TestDecimalsKeepEveryDigit(t *testing.T) {
	for _, c := range []struct {
		text             string
		precision, scale int
		want             string // unscaled, or the problem
	}{
		{"0", 5, 2, "0"},
		{"-0.00", 5, 2, "0"},
		{"1", 5, 2, "100"},
		{"12.34", 5, 2, "1234"},
		{"-12.3", 5, 2, "-1230"},
		{"12.345", 5, 2, string(Inexact)},
		{"12.340", 5, 2, "1234"},
		{"1234.5", 5, 2, string(TooLarge)},
		{"999.99", 5, 2, "99999"},
		{"1e2", 5, 2, "10000"},
		{"1.5e-1", 5, 2, "15"},
		{"15e-3", 5, 2, string(Inexact)},
		{"1e999999999999", 38, 0, string(TooLarge)},
		{"1e-999999999999", 38, 0, string(Inexact)},
		{"0e999999999999", 38, 0, "0"},
		{"99999999999999999999999999999999999999", 38, 0, "99999999999999999999999999999999999999"},
		{"-99999999999999999999999999999999999999", 38, 0, "-99999999999999999999999999999999999999"},
		{"100000000000000000000000000000000000000", 38, 0, string(TooLarge)},
		{"0.123456789012345678901234567890123456789", 38, 38, string(Inexact)},
		{"123456789012345678901234567890123456789123", 38, 0, string(TooLarge)},
		{"0.00000000000000000000000000000000000001", 38, 38, "1"},
		{"1e+2", 5, 0, "100"},
		{"", 5, 2, string(NotANumber)},
		{"-", 5, 2, string(NotANumber)},
		{".", 5, 2, string(NotANumber)},
		{"1x", 5, 2, string(NotANumber)},
		{"1e", 5, 2, string(NotANumber)},
		{"1e+", 5, 2, string(NotANumber)},
		{"1.2.3", 5, 2, string(NotANumber)},
	} {
		v, p := ParseDecimal([]byte(c.text), c.precision, c.scale)
		got := v.Big().String()
		if p != "" {
			got = string(p)
		}
		if got != c.want {
			t.Errorf("ParseDecimal(%q, %d, %d) = %s, want %s", c.text, c.precision, c.scale, got, c.want)
		}
	}
}

// math/big is the independent model: text to rational, times 10^scale.
func TestDecimalsAgreeWithMathBig(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		var text strings.Builder
		if r.IntN(2) == 0 {
			text.WriteByte('-')
		}
		for range 1 + r.IntN(20) {
			text.WriteByte("0012345678900"[r.IntN(13)])
		}
		if r.IntN(2) == 0 {
			text.WriteByte('.')
			for range 1 + r.IntN(20) {
				text.WriteByte("0001234567890"[r.IntN(13)])
			}
		}
		precision := 1 + r.IntN(38)
		scale := r.IntN(precision + 1)
		rat, ok := new(big.Rat).SetString(text.String())
		if !ok {
			t.Fatal(text.String())
		}
		rat.Mul(rat, new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)))
		limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
		fits := rat.IsInt() && new(big.Int).Abs(rat.Num()).Cmp(limit) < 0
		v, p := ParseDecimal([]byte(text.String()), precision, scale)
		if fits != (p == "") {
			t.Fatalf("ParseDecimal(%s, %d, %d): problem %q, but math/big says fits=%t", text.String(), precision, scale, p, fits)
		}
		if !fits {
			continue
		}
		if v.Big().Cmp(rat.Num()) != 0 {
			t.Fatalf("ParseDecimal(%s, %d, %d) = %s, want %s", text.String(), precision, scale, v.Big(), rat.Num())
		}
		back, p := ParseDecimal(AppendDecimal(nil, v, scale), precision, scale)
		if p != "" || back != v {
			t.Fatalf("%s written as %s reads as %v (%s)", v.Big(), AppendDecimal(nil, v, scale), back, p)
		}
	}
}

func TestDecimalsAreWrittenWithTheirScale(t *testing.T) {
	for _, c := range []struct {
		v     int128.Int
		scale int
		want  string
	}{
		{int128.Int{Hi: 0, Lo: 0}, 0, "0"}, {int128.Int{Hi: 0, Lo: 0}, 2, "0.00"}, {int128.Int{Hi: 0, Lo: 5}, 2, "0.05"}, {int128.Int{Hi: -1, Lo: ^uint64(4)}, 2, "-0.05"},
		{int128.Int{Hi: 0, Lo: 12345}, 2, "123.45"}, {int128.Int{Hi: 1, Lo: 0}, 0, "18446744073709551616"},
	} {
		if got := string(AppendDecimal(nil, c.v, c.scale)); got != c.want {
			t.Errorf("%v scale %d: %s, want %s", c.v, c.scale, got, c.want)
		}
	}
}

func TestIntegersMayBeWrittenWithPointOrExponent(t *testing.T) {
	for text, want := range map[string]int64{
		"9223372036854775807": 9223372036854775807, "-9223372036854775808": -9223372036854775808, "1.0": 1, "1e3": 1000, "-12.50e1": -125,
	} {
		if n, p := ParseInt([]byte(text)); p != "" || n != want {
			t.Errorf("%s: %d (%s)", text, n, p)
		}
	}
	for text, want := range map[string]Problem{"9223372036854775808": TooLarge, "1.5": "is not an integer", "x": NotANumber} {
		if _, p := ParseInt([]byte(text)); p != want {
			t.Errorf("%s: problem %q, want %q", text, p, want)
		}
	}
}

func TestCountsOfUnitsBecomeMicroseconds(t *testing.T) {
	for _, c := range []struct {
		text  string
		scale int
		want  int64
		p     Problem
	}{
		{"1517461200", 6, 1517461200000000, ""}, {"1517461200.123", 6, 1517461200123000, ""}, {"1517461200123", 3, 1517461200123000, ""},
		{"-1", -3, -1, ""}, {"-1001", -3, -2, ""}, {"1999", -3, 1, ""}, {"1e30", 6, 0, TooLarge},
		{"1797611424.1173978", 6, 1797611424117397, ""}, {"1.7976114241173978e9", 6, 1797611424117397, ""}, {"1797611424117.3978", 3, 1797611424117397, ""},
		{"1797611424117397.8", 0, 1797611424117397, ""}, {"1797611424117397999.5", -3, 1797611424117397, ""}, {"0.0000001", 6, 0, ""},
		{"-0.0000001", 6, -1, ""}, {"-1.5000001", 6, -1500001, ""}, {"-1.500000000", 6, -1500000, ""}, {"-1e-99", 6, -1, ""},
		{"1.99999999999999999999999999999999999999999999999999", 6, 1999999, ""}, {"-1.00000000000000000000000000000000000000000000000001", 6, -1000001, ""},
		{"1.00000000000000000000000000000000000000000000000001e3", 3, 1000000, ""}, {"99999999999999999999", -3, 99999999999999999, ""},
	} {
		n, p := ParseMicros([]byte(c.text), c.scale)
		if p != c.p || p == "" && n != c.want {
			t.Errorf("%s at %d: %d (%s), want %d (%s)", c.text, c.scale, n, p, c.want, c.p)
		}
	}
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
			return // long exponents must not cause a panic or a hang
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
		got, p := ParseMicros([]byte(text), scale%7)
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

func FuzzIntegersAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"0", "-0", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "1e3", "1.50", ""} {
		f.Add(s)
	}
	plainInt := regexp.MustCompile(`^-?\d{1,25}$`)
	f.Fuzz(func(t *testing.T, text string) {
		got, p := ParseInt([]byte(text))
		if !plainInt.MatchString(text) {
			return
		}
		want, err := strconv.ParseInt(text, 10, 64)
		if (err == nil) != (p == "") || err == nil && got != want {
			t.Fatalf("%q: %d (%q), want %d, %v", text, got, p, want, err)
		}
	})
}
