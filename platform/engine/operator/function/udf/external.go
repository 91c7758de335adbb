package udf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/process"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/wasmhost"
)

// Limits of calls to a process.
const (
	// ProcessCallTimeout is wall-clock time, and includes the first use of a library or a model.
	ProcessCallTimeout = time.Minute
	// targetProcessCallTime is long enough for a request's overhead not to matter.
	targetProcessCallTime = 100 * time.Millisecond
)

// processRetries are those of a call, after which the job restarts.
var processRetries = backoff.Policy{Initial: 10 * time.Millisecond, Max: time.Second, Timeout: time.Minute}

// external is the connection of a guest whose function runs in a process of the user.
type external struct {
	*process.Instance
	clients *async.Endpoints
	life    context.Context
	end     func()

	retries  backoff.Backoff
	retrying bool
}

func openExternal(s *setup, namespace string, config []byte, imports wasmhost.Imports) (*external, error) {
	if s.deps.Processes == nil {
		return nil, errors.New("a function that runs in a process is not available in this execution mode")
	}
	target, err := process.Endpoint(s.manifest.Process).MapStrings(func(text string) (string, error) {
		text, _, err := secrets.Qualify(text, namespace)
		return text, err
	})
	if err != nil {
		return nil, err
	}
	const name = "process"
	x := &external{clients: async.NewEndpoints(s.ctx, s.deps.Processes)}
	if err := x.clients.Open(name, target, 1); err != nil {
		x.clients.Close()
		return nil, err
	}
	timeout := cmp.Or(time.Duration(s.config.CallTimeoutMs)*time.Millisecond, ProcessCallTimeout)
	if s.config.Workflow {
		timeout += MaxReplayTime
	}
	x.life, x.end = s.ctx.Life(context.Background())
	x.Instance = process.New(process.Options{Send: x.clients.Client(name).Stream, Function: s.function, Config: config, Imports: imports, Timeout: timeout})
	return x, nil
}

func (x *external) close() {
	x.end()
	x.clients.Close()
}

// reportSilence makes a call that takes far longer than calls are sized for the operator's problem, until end is called.
func reportSilence(m *operator.Meter) (end func()) {
	const after = 10 * time.Second
	reported := make(chan struct{})
	timer := time.AfterFunc(after, func() {
		m.Hear(fmt.Sprintf("its process has not answered a call for more than %s", after))
		close(reported)
	})
	return func() {
		if !timer.Stop() {
			<-reported
			m.Hear("")
		}
	}
}

// awaitProcess examines the error of a call. If the call should be repeated, it waits for the next attempt.
func (r *runner) awaitProcess(failure error) (repeat bool, err error) {
	x := r.guest.external
	_, unavailable := errors.AsType[*process.UnavailableError](failure)
	switch {
	case errors.Is(failure, wasmhost.ErrOpen):
		return false, r.blame("cannot open function %s: %s", r.config.Function, r.secrets.Text(failure.Error()))
	case errors.Is(failure, process.ErrMismatch):
		return false, fmt.Errorf("cannot call function %s: %w", r.config.Function, failure)
	case !unavailable:
		if x.retrying {
			x.retrying = false
			r.ctx.Meter.Hear("")
		}
		return false, nil
	case !x.retrying:
		x.retries, x.retrying = processRetries.Start(), true
	}
	err = fmt.Errorf("cannot call function %s: %w", r.config.Function, failure)
	if r.ctx.Meter.Hear(err.Error()); !x.retries.Wait(x.life) {
		return false, cmp.Or(x.life.Err(), err)
	}
	return true, nil
}
