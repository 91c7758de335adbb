// Command fraud is a module with four stateful functions that together score card payments.
// README.md shows the message flow.
package main

import weir "github.com/weirstream/weir/sdk/go"

const threshold = 80 // a higher score raises an alert

// The transaction manager has one instance per transaction, until the transaction is scored.
var (
	manager       = weir.Stateful("com.example/transaction-manager")
	transaction   = weir.ValueOf[Transaction](manager, "transaction")
	fraudCount    = weir.ValueOf[FraudCount](manager, "fraud_count")
	merchantScore = weir.ValueOf[MerchantScore](manager, "merchant_score")
	alerts        = weir.To(manager, "com.example/alerts", alertType)
)

func init() {
	weir.On(manager, transactionType, func(ctx *weir.Context, t *Transaction) error {
		transaction.Set(ctx, *t)
		weir.Send(ctx, weir.Address{Type: "com.example/fraud-count", ID: t.Account}, countFraudsType, struct{}{})
		weir.Send(ctx, weir.Address{Type: "com.example/merchant-scorer", ID: t.Merchant}, scoreMerchantType, struct{}{})
		return nil
	})
	weir.On(manager, fraudCountType, func(ctx *weir.Context, c *FraudCount) error { return keepFirst(ctx, fraudCount, *c) })
	weir.On(manager, merchantScoreType, func(ctx *weir.Context, s *MerchantScore) error { return keepFirst(ctx, merchantScore, *s) })
	weir.On(manager, scoreType, judge)
}

// keepFirst stores the first reply of each kind, and calls the model once both replies have arrived.
// It ignores replies for a transaction that is already scored.
func keepFirst[T any](ctx *weir.Context, state *weir.ValueState[T], answer T) error {
	t, open := transaction.Get(ctx)
	if _, known := state.Get(ctx); known || !open {
		return nil
	}
	state.Set(ctx, answer)
	count, counted := fraudCount.Get(ctx)
	merchant, scored := merchantScore.Get(ctx)
	if counted && scored {
		weir.Send(ctx, weir.Address{Type: "com.example/model", ID: t.Account}, featuresType, Features{t.Amount, count.Frauds, merchant})
	}
	return nil
}

// judge completes a transaction.
func judge(ctx *weir.Context, s *Score) error {
	t, open := transaction.Get(ctx)
	if open && s.Score > threshold {
		count, _ := fraudCount.Get(ctx)
		merchant, _ := merchantScore.Get(ctx)
		alerts.Send(ctx, t.Account, Alert{t, count.Frauds, merchant.Score, merchant.Error, s.Score})
	}
	transaction.Clear(ctx)
	fraudCount.Clear(ctx)
	merchantScore.Clear(ctx)
	return nil
}

func main() {}
