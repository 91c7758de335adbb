package main

import (
	"errors"
	"math"
	"strconv"

	weir "github.com/weirstream/weir/sdk/go"
)

// weigh reads a number, or does what the text says.
func weigh(text string) (int64, error) {
	switch text {
	case "panic":
		panic("on purpose")
	case "loop":
		for {
			spun++
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errors.New(strconv.Quote(text) + " is no number")
	}
	return 2 * n, nil
}

// same tells what it was given, NULL too.
func same(text weir.Null[string]) (weir.Null[string], error) {
	if !text.Valid {
		return weir.Some("nothing"), nil
	}
	return weir.Null[string]{V: text.V, Valid: text.V != ""}, nil
}

func hypot(a, b, out []float64) {
	for i := range out {
		if a[i] == 13 {
			panic("thirteen")
		}
		out[i] = math.Sqrt(a[i]*a[i] + b[i]*b[i])
	}
}

func hypotOf(a, b float64) (float64, error) { return math.Sqrt(a*a + b*b), nil }

type times struct{ N int64 }

var (
	_ = weir.Scalar("weigh", weigh)
	_ = weir.Scalar("same", same)
	_ = weir.ScalarColumns2("hypot", hypot)
	_ = weir.Scalar2("hypot_rows", hypotOf)
	// several gives as many rows as it is told to.
	_ = weir.FlatMap("several", func(row *times, emit func(times)) error {
		for range row.N {
			emit(*row)
		}
		return nil
	})
)
