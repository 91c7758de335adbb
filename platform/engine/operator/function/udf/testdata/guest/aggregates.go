package main

import (
	"errors"

	weir "github.com/weirstream/weir/sdk/go"
)

type mean struct {
	N   int64
	Sum float64
}

func (m *mean) take(values []float64, sign int64) error {
	for _, v := range values {
		switch v {
		case 7:
			return errors.New("seven brings no luck")
		case 13:
			panic("thirteen")
		}
		m.N += sign
		m.Sum += float64(sign) * v
	}
	return nil
}

// named is a struct of arguments.
type named struct {
	Name string
	N    int64
}

var (
	_ = weir.AggregateFunction("mean", weir.Accumulator[float64, mean, float64]{
		Add:    func(m *mean, values []float64) error { return m.take(values, 1) },
		Remove: func(m *mean, values []float64) error { return m.take(values, -1) },
		Merge: func(m, part *mean) error {
			m.N, m.Sum = m.N+part.N, m.Sum+part.Sum
			return nil
		},
		Result: func(m *mean) (float64, error) { return m.Sum / float64(m.N), nil },
	})
	// strict_mean rejects negative values only when they are added, and has no result without values.
	_ = weir.AggregateFunction("strict_mean", weir.Accumulator[float64, mean, float64]{
		Add: func(m *mean, values []float64) error {
			for _, v := range values {
				if v < 0 {
					return errors.New("negative value")
				}
			}
			return m.take(values, 1)
		},
		Remove: func(m *mean, values []float64) error { return m.take(values, -1) },
		Result: func(m *mean) (float64, error) {
			if m.N == 0 {
				return 0, errors.New("no values")
			}
			return m.Sum / float64(m.N), nil
		},
	})
	// longest is the name with the greatest number.
	_ = weir.AggregateFunction("longest", weir.Accumulator[named, named, string]{
		Add: func(best *named, values []named) error {
			for _, v := range values {
				if v.N > best.N {
					*best = v
				}
			}
			return nil
		},
		Result: func(best *named) (string, error) { return best.Name, nil },
	})
)
