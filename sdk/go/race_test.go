package weir_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

// A racer runs the script of the current test with the text of its message.
var (
	racer       = weir.Workflow("races/racer")
	racerAnn    = weir.Address{Type: "races/racer", ID: "ann"}
	asBid       = weir.AsJSON[int]("races/bid")
	bids        = weir.SignalOf(racer, asBid)
	racerAPI    = weir.EndpointOf(racer, "ledger")
	racerLog    = weir.To(racer, "races/log", weir.AsText)
	racerScript func(ctx *weir.Context, text string) error
)

func init() {
	weir.On(racer, weir.AsText, func(ctx *weir.Context, text *string) error { return racerScript(ctx, *text) })
	weir.OnReadOnly(racer, asPeek, func(ctx *weir.Context, _ *string) error {
		reporter(ctx)(weir.Progress(ctx, asBid))
		reporter(ctx)(weir.Progress(ctx, weir.AsText))
		return nil
	})
}

func startRacer(t *testing.T, script func(ctx *weir.Context, text string) error) *weirtest.App {
	t.Helper()
	app := weirtest.NewApp(t, weirtest.Endpoint("ledger", func(weir.EndpointRequest) (weir.Response, error) { return weir.Response{Status: 200}, nil }))
	app.HoldRequests("ledger")
	racerScript = script
	weirtest.Deliver(app, racerAnn, weir.AsText, "")
	return app
}

// reporter returns a function that logs its arguments after the hour of the day.
func reporter(ctx *weir.Context) func(...any) {
	return func(values ...any) { racerLog.Send(ctx, "", fmt.Sprint(ctx.Now().Hour(), values)) }
}

func expectReports(t *testing.T, app *weirtest.App, want ...string) {
	t.Helper()
	var got []string
	for _, record := range app.Egress("races/log") {
		got = append(got, string(record.Value))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func expectRacerFailure(t *testing.T, app *weirtest.App, text string) {
	t.Helper()
	if failures := app.Of(racerAnn.Type).Failures(); len(failures) != 1 || !strings.Contains(failures[0].Text, text) {
		t.Fatalf("got %v, want one failure with %q", failures, text)
	}
}

func TestRaceFollowsTheOrderOfCompletion(t *testing.T) {
	app := startRacer(t, func(ctx *weir.Context, _ string) error {
		slow, fast := weir.StartSleep(ctx, 2*time.Hour), bids.Start(ctx, time.Hour)
		err := weir.SleepUntil(ctx, ctx.Now().Add(3*time.Hour))
		reporter(ctx)(weir.Race(slow, fast))
		return err
	})
	app.Advance(3 * time.Hour)
	expectReports(t, app, "3 [1 <nil>]")
}

func TestALosingSignalWaitIsWithdrawnAndKeepsItsDeadline(t *testing.T) {
	app := startRacer(t, func(ctx *weir.Context, _ string) error {
		report, loser := reporter(ctx), bids.Start(ctx, 5*time.Hour)
		report(weir.Race(loser, weir.StartSleep(ctx, time.Hour)))
		report(bids.Wait(ctx, weir.NoTimeout))
		report(loser.Wait())
		return nil
	})
	app.Advance(2 * time.Hour)
	weirtest.Deliver(app, racerAnn, asBid, 7)
	app.Advance(time.Hour)
	weirtest.Deliver(app, racerAnn, weir.AsNamedText(asBid.Name()), "{")
	app.Advance(9 * time.Hour)
	expectReports(t, app, "1 [1 <nil>]", "2 [7 <nil>]", "5 [0 signal races/bid: timed out]")
	expectRacerFailure(t, app, "invalid signal")
}

func TestBranchesFinishUnlessTheyHaveLost(t *testing.T) {
	app := startRacer(t, func(ctx *weir.Context, _ string) error {
		report := reporter(ctx)
		ticker := func() error {
			defer report("deferred")
			for {
				report("tick", weir.Sleep(ctx, 2*time.Hour))
			}
		}
		weir.Go(ctx, func() error { report("last", weir.Sleep(ctx, 3*time.Hour)); return nil })
		report(weir.Race(weir.Go(ctx, func() error { return weir.Go(ctx, ticker).Wait() }), weir.StartSleep(ctx, time.Hour)))
		return nil
	})
	app.Advance(9 * time.Hour)
	expectReports(t, app, "1 [1 <nil>]", "2 [tick <nil>]", "3 [last <nil>]")
}

func TestABranchFailsItsHandler(t *testing.T) {
	for text, end := range map[string]func(self weir.Branch) error{
		"unread":               func(weir.Branch) error { return errors.New("unread") },
		"panic: race_test.go:": func(weir.Branch) error { panic("broken") },
		"deadlock":             weir.Branch.Wait,
	} {
		app := startRacer(t, func(ctx *weir.Context, _ string) error {
			var self weir.Branch
			self = weir.Go(ctx, func() error { return errors.Join(weir.Sleep(ctx, time.Hour), end(self)) })
			return nil
		})
		app.Advance(time.Hour)
		expectRacerFailure(t, app, text)
	}
}

func TestACancellationIsDeliveredOnceAndReportsEffects(t *testing.T) {
	app := startRacer(t, func(ctx *weir.Context, text string) error {
		report := reporter(ctx)
		if text == "child" {
			report(weir.Race(weir.StartSleep(ctx, time.Hour), bids.Start(ctx, time.Hour)))
			return weir.Sleep(ctx, time.Hour)
		}
		call := weir.StartCall(ctx, weir.Address{Type: racerAnn.Type, ID: "bob"}, weir.AsText, "child", weir.AsText, weir.NoTimeout)
		_, err := racerAPI.Get(ctx, "/charge")
		if failed, ok := errors.AsType[*weir.StepError](err); ok {
			report(failed.Effect, errors.Is(err, weir.ErrCanceled))
		}
		report(call.Wait())
		_, err = racerAPI.Get(ctx, "/refund")
		report(err)
		return nil
	})
	app.Cancel(racerAnn)
	app.Cancel(racerAnn)
	app.ReleaseRequests("ledger")
	expectReports(t, app, "0 [unknown true]", "0 [ call to races/racer/bob: the workflow was canceled (effect: unknown)]", "0 [0 sleep: the workflow was canceled]", "0 [<nil>]")
}

func TestProgressSurvivesContinueAsNew(t *testing.T) {
	app := startRacer(t, func(ctx *weir.Context, text string) error {
		if text == "again" {
			return weir.Sleep(ctx, time.Hour)
		}
		weir.Publish(ctx, asBid, 7)
		return weir.ContinueAsNew(ctx, weir.AsText, "again")
	})
	weirtest.Deliver(app, racerAnn, asPeek, "")
	app.Advance(time.Hour)
	weirtest.Deliver(app, racerAnn, asPeek, "")
	expectReports(t, app, "0 [7 true <nil>]", "0 [ false the progress has the type races/bid, expected io.weir/text]", "1 [0 false <nil>]", "1 [ false <nil>]")
}
