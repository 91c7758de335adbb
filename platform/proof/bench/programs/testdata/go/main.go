package main

import (
	"strings"
	"time"

	"example.com/functions/logic"
	weir "github.com/weirstream/weir/sdk/go"
)

type Open struct {
	End    time.Time
	Clicks int
	Recent []string
}

var (
	_ = weir.Map("logs", logic.Enrich)
	_ = weir.Map("campaigns", logic.Attribute)
	_ = weir.Map("keywords", logic.Keywords)

	sessions = weir.Keyed("sessions", "user")
	clicks   = weir.In[logic.Click](sessions, "clicks")
	out      = weir.Out[logic.Session](sessions)
	open     = weir.ValueOf[Open](sessions, "open")
	counts   = weir.MapOf[string, int](sessions, "counts")
	quiet    = weir.EventTimer(sessions, "quiet")
)

func init() {
	clicks.On(func(ctx *weir.Context, c *logic.Click) error {
		s, ok := open.Get(ctx)
		if ok {
			quiet.Delete(ctx, s.End.Add(logic.Gap))
			if c.At.Sub(s.End) >= logic.Gap {
				finish(ctx, s)
				s = Open{}
			}
		}
		open.Set(ctx, Open{c.At, s.Clicks + 1, append(s.Recent[max(len(s.Recent)-9, 0):], c.Page)})
		n, _ := counts.Get(ctx, c.Page)
		counts.Put(ctx, c.Page, n+1)
		quiet.Set(ctx, c.At.Add(logic.Gap))
		return nil
	})
	quiet.On(func(ctx *weir.Context, _ time.Time) error {
		s, _ := open.Get(ctx)
		finish(ctx, s)
		return nil
	})
}

func finish(ctx *weir.Context, s Open) {
	r, most := logic.Session{User: weir.Key[string](ctx), Clicks: s.Clicks, Path: strings.Join(s.Recent, ">")}, 0
	for page, n := range counts.All(ctx) {
		if r.Pages++; n > most {
			r.Top, most = page, n
		}
	}
	out.Emit(ctx, r)
	counts.Clear(ctx)
	open.Clear(ctx)
}

func main() {}
