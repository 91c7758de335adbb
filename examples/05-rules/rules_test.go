package main

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

func TestAPaymentIsCheckedAgainstTheRuleInEffect(t *testing.T) {
	eight := time.Date(2026, 3, 2, 8, 0, 0, 0, time.UTC)
	at := func(hours int) time.Time { return eight.Add(time.Duration(hours) * time.Hour) }
	euros := func(n int64) weir.Decimal { return weir.NewDecimal(100*n, 2) }
	upTo := func(n int64) *weir.Decimal { d := euros(n); return &d }

	h := weirtest.New(t, "judge")
	h.Send("payments", Payment{"early", "NO", euros(900), at(1)}) // no rule is known yet
	h.Send("rules", Rule{"NO", upTo(500), at(0)}, Rule{"NO", nil, at(4)}, Rule{"NO", upTo(200), at(2)})
	h.Send("payments",
		Payment{"a", "NO", euros(501), at(1)}, Payment{"b", "NO", euros(500), at(1)}, Payment{"c", "NO", euros(201), at(2)},
		Payment{"d", "NO", euros(999), at(5)}, Payment{"e", "SE", euros(999), at(1)}, Payment{"f", "NO", euros(999), at(-1)})
	want := []Alert{{"a", "NO", euros(501), euros(500), at(1)}, {"c", "NO", euros(201), euros(200), at(2)}}
	if got := weirtest.Rows[Alert](h, "out"); !slices.Equal(got, want) {
		t.Errorf("alerts %v, want %v", got, want)
	}
}
