package main

import (
	"strconv"

	weir "github.com/weirstream/weir/sdk/go"
)

type task struct {
	Kind string `json:"kind,omitempty"`
	N    int    `json:"n"`
}

var (
	message = weir.AsJSON[task]("io.weir/json")
	flow    = weir.Workflow("bench/flow")
	api     = weir.EndpointOf(flow, "api")
)

func init() {
	weir.On(weir.Stateful("bench/increment"), message, func(ctx *weir.Context, t *task) error {
		weir.Reply(ctx, message, task{N: t.N + 1})
		return nil
	})
	weir.On(flow, message, func(ctx *weir.Context, t *task) error {
		n, err := map[string]func(*weir.Context, int) (int, error){"calls": calls, "fan": fan, "agent": agent}[t.Kind](ctx, t.N)
		if err == nil {
			weir.Reply(ctx, message, task{N: n})
		}
		return err
	})
}

func call(ctx *weir.Context, n int) weir.PendingCall[task] {
	return weir.StartCall(ctx, weir.Address{Type: "bench/increment", ID: strconv.Itoa(n)}, message, task{N: n}, message, weir.NoTimeout)
}

func calls(ctx *weir.Context, n int) (_ int, err error) {
	var reply task
	for err == nil && reply.N < n {
		reply, err = call(ctx, reply.N).Wait()
	}
	return reply.N, err
}

func fan(ctx *weir.Context, n int) (sum int, _ error) {
	pending := make([]weir.PendingCall[task], n)
	for i := range pending {
		pending[i] = call(ctx, i)
	}
	for _, p := range pending {
		reply, err := p.Wait()
		if err != nil {
			return 0, err
		}
		sum += reply.N
	}
	return sum, nil
}

func agent(ctx *weir.Context, turns int) (size int, _ error) {
	var conversation []string
	for range turns {
		response, err := api.Post(ctx, "/chat", conversation)
		if err != nil {
			return 0, err
		}
		conversation, size = append(conversation, string(response.Body)), size+len(response.Body)
	}
	return size, nil
}

func main() {}
