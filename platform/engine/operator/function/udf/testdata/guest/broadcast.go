package main

import (
	"errors"
	"fmt"
	"strings"

	weir "github.com/weirstream/weir/sdk/go"
)

// Order changes the rules, by operations separated by "; ".
type Order struct{ Script string }

var (
	ruled  = weir.Keyed("ruled", "key")
	asked  = weir.In[Line](ruled, "lines")
	orders = weir.Broadcast[Order](ruled, "orders")
	told   = weir.Out[Said](ruled)
	rules  = weir.BroadcastOf[int64, string](ruled, "rules")
)

func init() {
	orders.On(func(ctx *weir.Context, o *Order) error {
		for op := range strings.SplitSeq(o.Script, "; ") {
			var key int64
			var value string
			switch word, rest, _ := strings.Cut(op, " "); word {
			case "put":
				fmt.Sscan(rest, &key, &value)
				rules.Put(ctx, key, value)
			case "long":
				var n int
				fmt.Sscan(rest, &key, &n)
				rules.Put(ctx, key, strings.Repeat("x", n))
			case "delete":
				fmt.Sscan(rest, &key)
				rules.Delete(ctx, key)
			case "clear":
				rules.Clear(ctx)
			default:
				return errors.New(op)
			}
		}
		return nil
	})
	asked.On(func(ctx *weir.Context, l *Line) error {
		var all []string
		for key, value := range rules.All(ctx) {
			if again, ok := rules.Get(ctx, key); !ok || again != value {
				return errors.New("a rule that is among all is not there")
			}
			all = append(all, fmt.Sprint(key, "=", value))
		}
		told.Emit(ctx, Said{l.Key, strings.Join(all, ",")})
		return nil
	})
}
