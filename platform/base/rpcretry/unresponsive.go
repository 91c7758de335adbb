package rpcretry

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// lookEvery is how long an answer is waited for before it is asked whether one can come.
const lookEvery = 500 * time.Millisecond

// errSilent ends a call to a process that answers nobody any more.
var errSilent = errors.New("the server stopped responding")

// ask sends a call, and gives up on it when the process that it went to has fallen silent.
// What many calls wait for may take long: only the process's silence ends one, not time.
func (w *Transport) ask(out *http.Request, target string) (*http.Response, error) {
	if w.Silent == nil {
		return w.Next.RoundTrip(out)
	}
	ctx, cancel := context.WithCancel(out.Context())
	var over atomic.Bool // an answer is there, or the call is given up: whatever comes first
	var watch *time.Timer
	armed := make(chan struct{})
	watch = time.AfterFunc(lookEvery, func() {
		<-armed
		switch {
		case over.Load():
		case !w.Silent(ctx, target):
			watch.Reset(lookEvery)
		case over.CompareAndSwap(false, true):
			cancel()
		}
	})
	close(armed)
	answer, err := w.Next.RoundTrip(out.WithContext(ctx))
	watch.Stop()
	if given := !over.CompareAndSwap(false, true); given && out.Context().Err() == nil {
		if err == nil {
			_ = answer.Body.Close() // of a call that is given up
		}
		return nil, errSilent
	}
	if err != nil {
		cancel()
		return nil, err
	}
	answer.Body = &ending{answer.Body, cancel}
	return answer, nil
}

// ending lets a call's context go with its answer.
type ending struct {
	io.ReadCloser
	end context.CancelFunc
}

// Close implements io.Closer.
func (e *ending) Close() error {
	defer e.end()
	return e.ReadCloser.Close()
}
