// Command workflowguest is the module of the soak test. Its workflow books an amount, sleeps, and reports the amount.
package main

import (
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

// Payment is the value of every message.
type Payment struct {
	Amount int64 `json:"amount"`
}

var (
	payments = weir.AsJSON[Payment]()
	ledger   = weir.Stateful("test/ledger")
	balance  = weir.ValueOf[int64](ledger, "balance")
	payment  = weir.Workflow("test/payment")
	paid     = weir.To(payment, "test/paid", payments)
)

func main() {}

func init() {
	weir.On(ledger, payments, func(ctx *weir.Context, p *Payment) error {
		total := balance.Edit(ctx)
		*total += p.Amount
		weir.Reply(ctx, payments, Payment{*total})
		return nil
	})
	weir.On(payment, payments, func(ctx *weir.Context, p *Payment) error {
		if _, err := weir.Call(ctx, weir.Address{Type: "test/ledger", ID: "all"}, payments, *p, payments, weir.NoTimeout); err != nil {
			return err
		}
		if err := weir.Sleep(ctx, 300*time.Millisecond); err != nil {
			return err
		}
		paid.Send(ctx, ctx.Self().ID, *p)
		return nil
	})
}
