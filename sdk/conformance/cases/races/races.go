package races

import (
	"errors"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

type number struct {
	N int64 `json:"n"`
}

type event struct {
	Event string `json:"event"`
	N     int64  `json:"n"`
}

var (
	asNumber = weir.AsJSON[number]()
	asEvent  = weir.AsJSON[event]()

	courier = weir.Workflow("conformance/courier")

	auction = weir.Workflow("conformance/auction")
	rounds  = weir.ValueOf[int64](auction, "rounds")
	bids    = weir.SignalOf(auction, weir.AsJSON[number]("conformance/bid"))
	ledger  = weir.EndpointOf(auction, "ledger")
	events  = weir.To(auction, "conformance/events", asEvent)
)

func init() {
	weir.On(weir.Workflow("conformance/booking"), asNumber, booking)
	weir.On(courier, asNumber, func(ctx *weir.Context, hours *number) error {
		if err := weir.Sleep(ctx, time.Duration(hours.N)*time.Hour); err != nil {
			return err
		}
		weir.Reply(ctx, asNumber, *hours)
		return nil
	})
	weir.On(auction, asNumber, func(ctx *weir.Context, round *number) error {
		started := ctx.Now()
		*rounds.Edit(ctx)++
		if err := collectBids(ctx, round.N); err != nil {
			return err
		}
		if round.N == 1 {
			return weir.ContinueAsNew(ctx, asNumber, number{2})
		}
		return deliver(ctx, started)
	})
	weir.OnReadOnly(auction, weir.AsJSON[struct{}]("conformance/peek"), func(ctx *weir.Context, _ *struct{}) error {
		progress, ok, err := weir.Progress(ctx, asEvent)
		if !ok {
			progress = event{"none", 0}
		}
		weir.Reply(ctx, asEvent, progress)
		return err
	})
}

func collectBids(ctx *weir.Context, round int64) error {
	deadline := weir.StartSleepUntil(ctx, ctx.Now().Add(2*time.Hour))
	for {
		next := bids.Start(ctx, weir.NoTimeout)
		winner, err := weir.Race(next, deadline)
		if err != nil {
			return err
		}
		if winner == 1 {
			return weir.Sleep(ctx, time.Hour) // a bid during this hour belongs to the next round
		}
		bid, err := next.Wait()
		if err != nil {
			return err
		}
		events.Send(ctx, ctx.Self().ID, event{"bid", bid.N * round})
		weir.Publish(ctx, asEvent, event{"leading", bid.N})
	}
}

func deliver(ctx *weir.Context, started time.Time) error {
	id := ctx.Self().ID
	reportHours := func(name string) { events.Send(ctx, id, event{name, int64(ctx.Now().Sub(started) / time.Hour)}) }
	call := func(name string, hours int64) weir.PendingCall[number] {
		return weir.StartCall(ctx, weir.Address{Type: "conformance/courier", ID: name}, asNumber, number{hours}, asNumber, weir.NoTimeout)
	}
	branch := func(name string, pauses ...time.Duration) weir.Branch {
		return weir.Go(ctx, func() error {
			for _, pause := range pauses {
				if err := weir.Sleep(ctx, pause); err != nil {
					return err
				}
				reportHours(name)
			}
			return nil
		})
	}

	slow := call("slow", 5)
	winner, err := weir.Race(slow, call("fast", 1), weir.StartSleep(ctx, 3*time.Hour))
	if err != nil {
		return err
	}
	events.Send(ctx, id, event{"fastest", int64(winner)})
	reportHours("fast")
	if _, err := slow.Wait(); err != nil {
		return err
	}
	reportHours("slow")

	left, right := branch("left", time.Hour, 2*time.Hour), branch("right", 2*time.Hour)
	if err := errors.Join(left.Wait(), right.Wait()); err != nil {
		return err
	}

	winner, err = weir.Race(weir.StartSleep(ctx, time.Hour), ledger.Start(ctx, weir.EndpointRequest{Method: "POST", Path: "/sales", Body: []byte(id)}))
	if err != nil {
		return err
	}
	events.Send(ctx, id, event{"request", int64(winner)})
	for range 40 {
		if err := weir.Sleep(ctx, time.Hour); err != nil {
			return err
		}
	}
	reportHours("long")
	weir.Reply(ctx, asEvent, event{"rounds", *rounds.Edit(ctx)})
	return nil
}

func booking(ctx *weir.Context, hours *number) error {
	_, err := weir.Race(weir.StartSleep(ctx, 10*time.Hour), weir.Go(ctx, func() error {
		_, err := weir.Call(ctx, weir.Address{Type: "conformance/courier", ID: "trip"}, asNumber, *hours, asNumber, weir.NoTimeout)
		if failed, ok := errors.AsType[*weir.StepError](err); !ok || failed.Effect != weir.EffectUnknown {
			return err
		}
		if err = weir.Sleep(ctx, time.Hour); err == nil {
			weir.Reply(ctx, asEvent, event{"undone", hours.N})
		}
		return err
	}))
	if errors.Is(err, weir.ErrCanceled) {
		return nil
	}
	return err
}
