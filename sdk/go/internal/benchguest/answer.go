package main

import (
	weir "github.com/weirstream/weir/sdk/go"
)

// answer counts its calls and gives each its own message back: what
// docs/internals/benchmarks.md measures for request and reply.
var (
	answer   = weir.Stateful("bench.weir/answer")
	answered = weir.ValueOf[int64](answer, "n")
)

func init() {
	weir.On(answer, weir.AsBytes, func(ctx *weir.Context, m *[]byte) error {
		*answered.Edit(ctx)++
		weir.Reply(ctx, weir.AsBytes, *m)
		return nil
	})
}
