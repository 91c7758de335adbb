package messages

import (
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

type more struct {
	N int64 `json:"n"`
}

type sum struct {
	Total int64 `json:"total"`
}

var (
	counter = weir.Stateful("conformance/counter")
	total   = weir.ValueOf[int64](counter, "total")
	asMore  = weir.AsJSON[more]()
	asSum   = weir.AsJSON[sum]()
	over    = weir.AsNamedText("conformance/over")
	told    = weir.To(counter, "conformance/told", asSum)
)

func init() {
	weir.On(counter, asMore, func(ctx *weir.Context, m *more) error {
		n := total.Edit(ctx)
		*n += m.N
		weir.Reply(ctx, asSum, sum{*n})
		weir.SendAfterWithToken(ctx, "over", time.Hour, ctx.Self(), over, "") // replaces the previous one
		return nil
	})
	weir.On(counter, over, func(ctx *weir.Context, _ *string) error {
		told.Send(ctx, ctx.Self().ID, sum{*total.Edit(ctx)})
		total.Clear(ctx)
		return nil
	})
}
