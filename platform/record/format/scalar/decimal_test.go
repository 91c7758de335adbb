package scalar

import (
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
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
