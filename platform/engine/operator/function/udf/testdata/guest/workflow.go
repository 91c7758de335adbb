package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

// version is set by the linker. Version 2 reorders its states and has one signal less.
var version = "1"

// flow runs the commands in a message, which are separated by semicolons, and reports the result of each. bank replies
// to every message except "decline" and "ignore".
var (
	flow       = weir.Workflow("test/script")
	flowReport = weir.To(flow, "test/reports", weir.AsText)
	flowServer = weir.EndpointOf(flow, "api")
	flowSignal = weir.SignalOf(flow, weir.AsNamedText("test/signal"))
	flowNumber = weir.SignalOf(flow, weir.AsJSON[int64]("test/number"))
	flowRuns   int

	bank = weir.Stateful("test/bank")
)

// laterCommands require ABI 1.6. This file is also built alone, with the SDK of ABI 1.5.
var laterCommands = map[string]func(*weir.Context, string) error{}

func init() {
	if version == "2" {
		weir.ValueOf[string](flow, "added")
	} else {
		weir.SignalOf(flow, weir.AsNamedText("test/retired"))
	}
	count, calls := weir.ValueOf[int64](flow, "count"), weir.ValueOf[int64](bank, "calls")
	weir.On(flow, weir.AsText, func(ctx *weir.Context, commands *string) error {
		started := ctx.Now()
		for command := range strings.SplitSeq(*commands, ";") {
			name, argument, _ := strings.Cut(command, " ")
			result, err := "", error(nil)
			switch name {
			case "count":
				*count.Edit(ctx)++
				result = fmt.Sprint(*count.Edit(ctx), " in version ", version)
			case "elapsed":
				result = fmt.Sprint(ctx.Now().Sub(started), " ", time.Now().Round(0).Sub(started))
			case "must":
				if _, err := runCommand(ctx, "signal", ""); err != nil {
					return err
				}
			case "need": // fails with its command
				name, argument, _ = strings.Cut(argument, " ")
				if result, err = runCommand(ctx, name, argument); err != nil {
					return err
				}
			case "bug":
				if version == "1" {
					return errors.New("a bug")
				}
			default:
				if run := laterCommands[name]; run != nil {
					if err := run(ctx, argument); err != nil {
						return err
					}
					break
				}
				result, err = runCommand(ctx, name, argument)
			}
			if err != nil { // reporting ErrSuspended must be harmless
				result = err.Error()
			}
			flowReport.Send(ctx, ctx.Self().ID, strings.TrimSpace(name+" "+result))
		}
		weir.Reply(ctx, weir.AsText, "done")
		return nil
	})
	weir.OnReadOnly(flow, weir.AsNamedText("test/query"), func(ctx *weir.Context, _ *string) error {
		flowReport.Send(ctx, ctx.Self().ID, fmt.Sprint("query ", *count.Edit(ctx)))
		count.Set(ctx, 100)
		return nil
	})
	weir.On(bank, weir.AsText, func(ctx *weir.Context, text *string) error {
		*calls.Edit(ctx)++
		switch caller, _ := ctx.Caller(); *text {
		case "decline":
			return errors.New("declined")
		case "ignore":
		case "later":
			weir.SendAfter(ctx, time.Minute, caller, weir.AsText, "late")
		default:
			weir.Reply(ctx, weir.AsText, fmt.Sprint(*text, " #", *calls.Edit(ctx)))
		}
		return nil
	})
}

func runCommand(ctx *weir.Context, name, argument string) (string, error) {
	timeout, err := time.ParseDuration(argument)
	if err != nil {
		timeout = weir.NoTimeout
	}
	call := func(typ, id, text string) weir.PendingCall[string] {
		return weir.StartCall(ctx, weir.Address{Type: typ, ID: id}, weir.AsText, text, weir.AsText, time.Hour)
	}
	switch name {
	case "sleep":
		return "", weir.Sleep(ctx, timeout)
	case "signal":
		return flowSignal.Wait(ctx, timeout)
	case "bank":
		return call("test/bank", ctx.Self().ID, argument).Wait()
	case "both":
		first, second := call("test/bank", ctx.Self().ID, "first"), call("test/bank", ctx.Self().ID, "second")
		a, errA := first.Wait()
		b, errB := second.Wait()
		return a + " " + b, errors.Join(errA, errB)
	case "call":
		id, commands, _ := strings.Cut(argument, " ")
		return call("test/script", id, commands).Wait()
	case "post":
		_, err := flowServer.Post(ctx, "/"+ctx.Self().ID, ctx.Rand().Uint64())
		return "", err
	case "number":
		n, err := flowNumber.Wait(ctx, timeout)
		return fmt.Sprint(n), err
	case "fan":
		calls := make([]weir.PendingCall[string], len(argument))
		for i := range calls {
			calls[i] = call("test/bank", "fan", "x")
		}
		return calls[len(calls)-1].Wait()
	case "race":
		call("test/bank", "racer", "ignore")
		return "", weir.Sleep(ctx, time.Second)
	case "runs":
		flowRuns++
		return fmt.Sprint(flowRuns), nil
	}
	return argument, nil
}
