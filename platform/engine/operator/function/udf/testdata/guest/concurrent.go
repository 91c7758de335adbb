package main

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

func init() {
	laterCommands["saga"], laterCommands["branches"] = saga, branches
	laterCommands["within"] = func(ctx *weir.Context, program string) error {
		_, err := weir.Race(weir.StartSleep(ctx, 1000*time.Hour), weir.Go(ctx, func() error { return branches(ctx, program) }))
		if errors.Is(err, weir.ErrCanceled) {
			flowReport.Send(ctx, ctx.Self().ID, "the race was canceled")
			return nil
		}
		return err
	}
	laterCommands["deadline"] = func(ctx *weir.Context, _ string) error {
		request := flowServer.Start(ctx, weir.EndpointRequest{Method: "POST", Path: "/deadline"})
		if winner, err := weir.Race(request, weir.StartSleep(ctx, time.Hour)); winner != 0 {
			return cmp.Or(err, errors.New("too late"))
		}
		_, err := request.Wait()
		return err
	}
	laterCommands["declined"] = func(ctx *weir.Context, _ string) error {
		_, err := runCommand(ctx, "post", "")
		if failed, ok := errors.AsType[*weir.StepError](err); ok {
			flowReport.Send(ctx, ctx.Self().ID, string(failed.Effect))
			return nil
		}
		return cmp.Or(err, errors.New("declined"))
	}
	laterCommands["forever"] = func(ctx *weir.Context, _ string) error { return weir.ContinueAsNew(ctx, weir.AsText, "forever") }
	laterCommands["continue"] = func(ctx *weir.Context, commands string) error {
		return weir.ContinueAsNew(ctx, weir.AsText, commands)
	}
	laterCommands["publish"] = func(ctx *weir.Context, text string) error {
		weir.Publish(ctx, weir.AsText, text)
		return nil
	}
	laterCommands["block"] = func(ctx *weir.Context, id string) error {
		_, err := weir.Call(ctx, weir.Address{Type: "test/script", ID: id}, weir.AsText, "say hello", weir.AsText, weir.NoTimeout)
		return err
	}
	laterCommands["spin"] = func(*weir.Context, string) error {
		for {
			flowRuns++
		}
	}
	laterCommands["posts"] = func(ctx *weir.Context, count string) error {
		n, err := strconv.Atoi(count)
		for i := range n {
			flowServer.Start(ctx, weir.EndpointRequest{Method: "POST", Path: fmt.Sprint("/", i)})
		}
		return err
	}
}

// branches runs the parts between bars concurrently, and reports the outcome and the time of each step. p posts, c calls,
// a digit sleeps for that many minutes, and s races a signal against three minutes.
func branches(ctx *weir.Context, program string) (err error) {
	var running []interface{ Wait() error }
	started := ctx.Now()
	for b, steps := range strings.Split(program, "|") {
		running = append(running, weir.Go(ctx, func() error {
			for i, step := range steps {
				name := fmt.Sprint(b, ".", i)
				result, err := branchStep(ctx, name, step)
				if errors.Is(err, weir.ErrCanceled) {
					result = "canceled"
				} else if err != nil {
					return err
				}
				flowReport.Send(ctx, ctx.Self().ID, fmt.Sprint(name, " ", result, "@", ctx.Now().Sub(started).Seconds()))
			}
			return nil
		}))
	}
	for _, branch := range running {
		err = errors.Join(err, branch.Wait())
	}
	return err
}

func branchStep(ctx *weir.Context, name string, step rune) (_ string, err error) {
	switch step {
	case 'p':
		_, err = flowServer.Post(ctx, "/"+name, ctx.Rand().Uint64())
	case 'c':
		_, err = runCommand(ctx, "bank", "x")
	case 's':
		signal, sleep := flowSignal.Start(ctx, weir.NoTimeout), weir.StartSleep(ctx, 3*time.Minute)
		if winner, err := weir.Race(signal, sleep); err != nil {
			return "", err
		} else if winner == 0 {
			return signal.Wait()
		}
		err = sleep.Wait()
	default:
		err = weir.Sleep(ctx, time.Duration(step-'0')*time.Minute)
	}
	return "", err
}

// saga runs a step for each letter: p posts, s awaits a signal, and z sleeps. If it is canceled, it undoes the posts that
// may have had an effect.
func saga(ctx *weir.Context, steps string) (err error) {
	post := func(action string, step int) error {
		_, err := flowServer.Post(ctx, fmt.Sprintf("/%s/%s/%d", ctx.Self().ID, action, step), ctx.Rand().Uint64())
		return err
	}
	var posted []int
	for i := 0; i < len(steps) && err == nil; i++ {
		switch steps[i] {
		case 'p':
			var failed *weir.StepError
			if err = post("do", i); !errors.As(err, &failed) || failed.Effect != weir.EffectNotSent {
				posted = append(posted, i)
			}
		case 's':
			_, err = flowNumber.Wait(ctx, weir.NoTimeout)
		case 'z':
			err = weir.Sleep(ctx, time.Minute)
		}
	}
	for i := 0; i < len(posted) && errors.Is(err, weir.ErrCanceled); i++ {
		if err := post("undo", posted[i]); err != nil {
			return err
		}
	}
	return err
}
