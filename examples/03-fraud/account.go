package main

import (
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

const remembered = 30 * 24 * time.Hour // how long a confirmed fraud is counted

// The fraud count has an instance for each account with a fraud in the last 30 days.
var (
	counter = weir.Stateful("com.example/fraud-count")
	frauds  = weir.ValueOf[int64](counter, "frauds")
)

func init() {
	weir.On(counter, confirmFraudType, func(ctx *weir.Context, _ *struct{}) error {
		*frauds.Edit(ctx)++
		weir.SendAfter(ctx, remembered, ctx.Self(), expireFraudType, struct{}{})
		return nil
	})
	weir.On(counter, expireFraudType, func(ctx *weir.Context, _ *struct{}) error {
		if n := frauds.Edit(ctx); *n > 1 {
			*n--
		} else {
			frauds.Clear(ctx)
		}
		return nil
	})
	weir.On(counter, countFraudsType, func(ctx *weir.Context, _ *struct{}) error {
		n, _ := frauds.Get(ctx)
		weir.Reply(ctx, fraudCountType, FraudCount{n})
		return nil
	})
}
