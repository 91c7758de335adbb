package weir_test

import (
	"errors"
	"fmt"
	"testing"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

type parcel struct {
	Grams   int64
	Express *bool
}

func postage(p parcel) (weir.Decimal, error) {
	switch {
	case p.Grams > 30_000:
		return weir.Decimal{}, errors.New("too heavy")
	case p.Express != nil && *p.Express:
		return weir.NewDecimal(p.Grams, 2), nil
	}
	return weir.NewDecimal(p.Grams/2, 2), nil
}

func shares(part, whole, out []float64) {
	for i := range out {
		out[i] = part[i] / whole[i]
	}
}

var (
	_ = weir.Scalar("postage", postage)
	_ = weir.Scalar("shout", func(s string) (string, error) { return s + "!", nil })
	_ = weir.Scalar3("between", func(x, from, to int64) (bool, error) { return x >= from && x <= to, nil })
	_ = weir.ScalarColumns2("share", shares)
)

// values returns the results of a function for rows, using its frames with any split into batches.
func values[R any](t *testing.T, function string, rows ...any) string {
	t.Helper()
	h := weirtest.New(t, function)
	h.Send("in", rows...)
	return fmt.Sprint(weirtest.Rows[struct{ Value R }](h, "out"), h.Failures())
}

func TestScalarFunctions(t *testing.T) {
	express := true
	for _, c := range []struct{ got, want string }{
		{values[weir.Decimal](t, "postage", parcel{500, nil}, parcel{500, &express}), "[{2.500000000} {5.000000000}] []"},
		{values[string](t, "shout", struct{ A string }{"hey"}), "[{hey!}] []"},
		{values[bool](t, "between", struct{ A, B, C int64 }{2, 1, 3}, struct{ A, B, C int64 }{4, 1, 3}), "[{true} {false}] []"},
		{values[float64](t, "share", struct{ A, B float64 }{1, 4}, struct{ A, B float64 }{3, 4}), "[{0.25} {0.75}] []"},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
	h := weirtest.New(t, "postage")
	h.Send("in", parcel{40_000, nil}, parcel{2, nil})
	if f := h.Failures(); len(f) != 1 || len(h.Output("out")) != 1 {
		t.Errorf("%v failed, %v came out", f, h.Output("out"))
	}
}
