package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

const fresh = time.Hour // how long a merchant's score is cached

// The merchant scorer has one instance per merchant. Scores come from an external service that can
// be slow or fail, so the function calls it asynchronously.
var (
	scorer   = weir.Stateful("com.example/merchant-scorer")
	settings = weir.ConfigOf(scorer, struct {
		Service string `json:"service"`
	}{"http://127.0.0.1:7171"})
	score   = weir.ValueOf[int64](scorer, "score")
	waiting = weir.ListOf[weir.Address](scorer, "waiting", weir.Hosted()) // the callers that are waiting for the service
	lookup  = weir.HTTP(scorer, "lookup", onLookup)
)

func init() {
	weir.On(scorer, scoreMerchantType, func(ctx *weir.Context, _ *struct{}) error {
		if s, known := score.Get(ctx); known {
			weir.Reply(ctx, merchantScoreType, MerchantScore{Score: s})
			return nil
		}
		caller, _ := ctx.Caller()
		if waiting.Len(ctx) == 0 {
			lookup.Send(ctx, weir.Request{URL: settings.Get(ctx).Service + "/score/" + url.PathEscape(ctx.Self().ID), Attempts: 3, Timeout: 2 * time.Second}, nil)
		}
		waiting.Append(ctx, caller)
		return nil
	})
	weir.On(scorer, expireScoreType, func(ctx *weir.Context, _ *struct{}) error {
		score.Clear(ctx)
		return nil
	})
}

// onLookup replies to all waiting callers with the score or the error. Errors are not cached, so the
// next request calls the service again.
func onLookup(ctx *weir.Context, a *weir.Answer) error {
	answer := MerchantScore{Error: a.Error}
	if a.Error == "" {
		if err := json.Unmarshal(a.Body, &answer); err != nil {
			answer.Error = fmt.Sprintf("unexpected response from the score service: %q", a.Body)
		}
	}
	if answer.Error == "" {
		score.Set(ctx, answer.Score)
		weir.SendAfter(ctx, fresh, ctx.Self(), expireScoreType, struct{}{})
	}
	for caller := range waiting.All(ctx) {
		weir.Send(ctx, caller, merchantScoreType, answer)
	}
	waiting.Clear(ctx)
	return nil
}
