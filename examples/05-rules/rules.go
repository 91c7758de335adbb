// Package main finds payments that exceed their country's limit. The rules change at run time and
// are broadcast to every task. The module declares its own pipeline.
package main

import (
	"slices"
	"time"

	"github.com/weirstream/weir/sdk/go"
)

// Payment is a card payment.
type Payment struct {
	Card    string
	Country string
	Amount  weir.Decimal `weir:"amount,decimal(10,2)"`
	PaidAt  time.Time
}

// Rule is the maximum payment in a country. It applies from its time until the country's next rule.
// A rule without a limit allows every payment.
type Rule struct {
	Country string
	Most    *weir.Decimal `weir:"most,decimal(10,2)"`
	Since   time.Time
}

// Alert is a payment that exceeds the limit that applied at its time.
type Alert struct {
	Card    string
	Country string
	Amount  weir.Decimal `weir:"amount,decimal(10,2)"`
	Most    weir.Decimal `weir:"most,decimal(10,2)"`
	PaidAt  time.Time
}

// Limit is the stored form of a rule.
type Limit struct {
	Since time.Time
	Cents int64 // 0 means no limit
}

// Limits is the rule history of a country, oldest first.
type Limits struct{ All []Limit }

var (
	judge    = weir.Process("judge")
	payments = weir.In[Payment](judge, "payments")
	rules    = weir.Broadcast[Rule](judge, "rules")
	alerts   = weir.Out[Alert](judge)
	limits   = weir.BroadcastOf[string, Limits](judge, "limits")
)

func init() {
	rules.On(func(ctx *weir.Context, r *Rule) error {
		now, _ := limits.Get(ctx, r.Country)
		limit := Limit{Since: r.Since}
		if r.Most != nil {
			limit.Cents, _ = r.Most.Unscaled()
		}
		at := len(now.All)
		for at > 0 && now.All[at-1].Since.After(r.Since) {
			at-- // the rule arrived out of order
		}
		now.All = slices.Insert(now.All, at, limit)
		limits.Put(ctx, r.Country, now)
		return nil
	})
	payments.On(func(ctx *weir.Context, p *Payment) error {
		known, _ := limits.Get(ctx, p.Country)
		cents, _ := p.Amount.Unscaled()
		for i := len(known.All) - 1; i >= 0; i-- {
			limit := known.All[i]
			if limit.Since.After(p.PaidAt) {
				continue
			}
			if limit.Cents > 0 && cents > limit.Cents {
				alerts.Emit(ctx, Alert{p.Card, p.Country, p.Amount, weir.NewDecimal(limit.Cents, 2), p.PaidAt})
			}
			break
		}
		return nil
	})
}

func init() {
	g := weir.Pipeline("rules")
	paid := weir.SourceOf[Payment](g, "payments", weir.Source{Topic: "payments", EventTime: "paid_at", Lateness: 5 * time.Second})
	ruled := weir.SourceOf[Rule](g, "rules", weir.Source{Topic: "rules"})
	g.Sink("alerts", g.Apply(judge, paid, ruled.Broadcast()), weir.Sink{Topic: "alerts", Key: "card"})
}

func main() {}
