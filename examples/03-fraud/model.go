package main

import (
	"math"

	weir "github.com/weirstream/weir/sdk/go"
)

const unknownMerchant = 50 // the risk of a merchant whose score is unavailable

// The model is a placeholder for a trained one. It computes the probability of fraud, in percent,
// with a logistic function. It is stateless, but a real model could keep state per account.
var (
	model  = weir.Stateful("com.example/model")
	scored = weir.NewCounter("payments_scored")
)

func init() {
	weir.On(model, featuresType, func(ctx *weir.Context, f *Features) error {
		scored.Add(1)
		merchant := f.Merchant.Score
		if f.Merchant.Error != "" {
			merchant = unknownMerchant
		}
		z := float64(f.Frauds) + float64(merchant)/25 + float64(f.Amount)/250 - 6
		weir.Reply(ctx, scoreType, Score{int64(math.Round(100 / (1 + math.Exp(-z))))})
		return nil
	})
}
