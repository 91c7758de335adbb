// Command fees provides SQL functions for the fee and the risk of a payment.
package main

import (
	"fmt"
	"math"
	"slices"

	weir "github.com/weirstream/weir/sdk/go"
)

// rates are in thousandths of the amount.
var rates = map[string]int64{"NO": 14, "DE": 12, "FR": 12, "GB": 19, "US": 29}

// fee returns a share of the amount, depending on the country, plus 25 cents.
func fee(amount weir.Decimal, country string) (weir.Decimal, error) {
	rate, ok := rates[country]
	if !ok {
		return weir.Decimal{}, fmt.Errorf("no fee rate for %s", country)
	}
	cents, fits := amount.Unscaled()
	if !fits {
		return weir.Decimal{}, fmt.Errorf("amount %s is too large", amount)
	}
	share, fixed := weir.NewDecimal(cents*rate, amount.Scale()+3), weir.NewDecimal(25, 2)
	sum, _ := share.Add(fixed)
	return sum, nil
}

// risk estimates the probability of card fraud from the amount and the hour.
func risk(amount []float64, hour []int32, out []float64) {
	for i := range out {
		night := math.Abs(float64(hour[i]) - 14)
		out[i] = 1 / (1 + math.Exp(6-amount[i]/150-night/4))
	}
}

// median returns the median of the amounts.
func median(amounts []float64) (float64, error) {
	all := slices.Sorted(slices.Values(amounts))
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2, nil
}

// logs is the accumulator of usual. Its size does not depend on the number of payments.
type logs struct {
	Sum   float64
	Count int64
}

// usual is the geometric mean, which a few very large amounts barely affect.
var usual = weir.Accumulator[float64, logs, float64]{
	Add: func(l *logs, amounts []float64) error {
		for _, amount := range amounts {
			if amount <= 0 {
				return fmt.Errorf("invalid amount %v", amount)
			}
			l.Sum += math.Log(amount)
		}
		l.Count += int64(len(amounts))
		return nil
	},
	Merge:  func(l, part *logs) error { l.Sum, l.Count = l.Sum+part.Sum, l.Count+part.Count; return nil },
	Result: func(l *logs) (float64, error) { return math.Exp(l.Sum / float64(l.Count)), nil },
}

var (
	_ = weir.AggregateFunction("usual", usual)
	_ = weir.Scalar("median", median)
	_ = weir.Scalar2("fee", fee)
	_ = weir.ScalarColumns2("risk", risk)
)

func main() {}
