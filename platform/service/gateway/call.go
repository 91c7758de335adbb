package gateway

import (
	"context"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Call sends a message whose caller is the call, and waits for what is sent to that
// caller first. The reply comes from the topic of replies, so it belongs to the checkpoint
// that contains the function's state. If committed is false, the reply comes directly from
// the function, which can run again after a crash, with a different result.
func (g *Gateway) Call(ctx context.Context, r *weirv1.CallRequest) (out *weirv1.CallResponse, err error) {
	m := r.GetMessage()
	what := "call " + addressText(m)
	timeout := DefaultTimeout
	if ms := r.GetTimeoutMs(); ms > 0 {
		timeout = time.Duration(ms) * time.Millisecond
	}
	if timeout > MaxTimeout {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: the timeout is %s, but the limit is %s", what, timeout, MaxTimeout), "for long-running work, send a message and have the function write its result to an egress topic")
	}
	if err := checkKey(what, r.GetIdempotencyKey()); err != nil {
		return nil, err
	}
	if err := checkMessage(what, m); err != nil {
		return nil, err
	}
	p, err := g.pipelineOf(ctx, what, topics.Namespace(r.GetNamespace()), m.GetType())
	if err != nil {
		return nil, err
	}
	if p.Desired != catalog.DesiredRunning || p.Job.State == catalog.JobFailed {
		return nil, problem.Hint(problem.Refuse(ErrNotRunning, "%s: no reply is possible while pipeline %s is %s", what, p.Name, p.Job.State),
			"see weir pipeline status %s; weir function send still works, and its messages are delivered when the pipeline runs", p.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if from := trace.From(ctx); from.On() {
		span := g.options.Tracer.Begin(from, trace.Server, "call "+m.GetType()).Say("weir.pipeline", p.Name).Say("weir.address", addressText(m))
		ctx = trace.With(ctx, span.Of())
		defer func() { span.End(err) }()
	}
	reply, err := g.exchange(ctx, p, r)
	if err != nil {
		return nil, g.failed(ctx, what, p, timeout, err)
	}
	g.answers.Add(1)
	if reply.Typename == functions.RefusalTypename {
		return nil, problem.Hint(fmt.Errorf("%s: %w: %s", what, ErrRefused, reply.Value), "unless a workflow has paused, the message was stored as a dead letter; see: weir deadletter list %s", p.Name)
	}
	if reply.TooLarge > 0 {
		return nil, problem.Refuse(catalog.ErrTooLarge, "%s: the reply is %d bytes long, which exceeds the NATS message size limit", what, reply.TooLarge)
	}
	return &weirv1.CallResponse{Type: reply.From.Type, Id: reply.From.ID, Typename: reply.Typename, Value: reply.Value}, nil
}

// failed says why there is no answer.
func (g *Gateway) failed(ctx context.Context, what string, p *catalog.Pipeline, timeout time.Duration, err error) error {
	if ctx.Err() != context.DeadlineExceeded { //nolint:errorlint // Err gives it as it is
		return fmt.Errorf("%s: %w", what, err)
	}
	g.timeouts.Add(1)
	return problem.Hint(fmt.Errorf("%s: %w after %s; the message is stored and may still be processed", what, ErrNoAnswer, timeout),
		"a retry with the same --idempotency-key returns the reply without processing the message twice; see: weir pipeline status %s", p.Name)
}

// exchange stores the call's message and waits.
func (g *Gateway) exchange(ctx context.Context, p *catalog.Pipeline, r *weirv1.CallRequest) (functions.Reply, error) {
	id := functions.CallID{Way: functions.AtOnce, Gateway: g.id, Call: token()}
	key, committed := r.GetIdempotencyKey(), r.Committed == nil || r.GetCommitted()
	if key != "" && auth.From(ctx).IsApplication() {
		// Replies are matched by key, so a shared key could return the reply of a function outside the caller's scope.
		key = keyToken(r.GetMessage().GetType() + "\x00" + key)
	}
	if key != "" {
		// The token comes from the key, so that whoever calls again waits for the same answer.
		id.Way, id.Call = functions.Keyed, keyToken(p.UID+"/"+key)
	}
	name := id.Call
	if committed {
		if id.Way, name = functions.Committed, committedPrefix+id.Call; key == "" {
			id.Way = functions.Unkeyed
		}
	}
	w, err := g.wait(name)
	if err != nil {
		return functions.Reply{}, err
	}
	defer g.give(name, w)
	follows := committed
	if key != "" && !follows { // the handler of an earlier call can still be suspended, and replies to that call's gateway
		if _, follows, err = g.workflowType(ctx, p, r.GetMessage().GetType()); err != nil {
			return functions.Reply{}, err
		}
	}
	if follows {
		// From before the message is stored, so that its answer cannot be missed.
		release, err := g.follow(ctx, p)
		if err != nil {
			return functions.Reply{}, err
		}
		defer release()
	}
	put := g.putDurably
	if committed {
		put = g.put
	}
	duplicate, err := put(ctx, p, []*weirv1.FunctionMessage{r.GetMessage()}, id, messageID('c', key))
	if err != nil {
		return functions.Reply{}, err
	}
	g.calls.Add(1)
	if duplicate {
		// The first call's answer may have come already, to whoever made it.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if err := g.lookBack(ctx, p, id.Call, w); err != nil {
			return functions.Reply{}, err
		}
	}
	select {
	case a := <-w.answers:
		return a.reply, a.err
	case <-ctx.Done():
		return functions.Reply{}, ctx.Err()
	}
}

// committedPrefix begins the names under which calls wait that take stored answers alone.
const committedPrefix = "committed "
