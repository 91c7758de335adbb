package httpblob

import (
	"context"
	"errors"
	"io"
	"time"
)

// errSilent ends a request whose server does nothing, as one on a machine that is gone.
var errSilent = errors.New("the server stopped responding")

// patience ends a request that stands still. Its clock runs only while the server
// is waited for: an object may be made slowly, and read slowly.
type patience struct {
	ctx    context.Context //nolint:containedctx // the request's, whose cause tells why it ended
	cancel context.CancelCauseFunc
	timer  *time.Timer
	limit  time.Duration
}

func newPatience(ctx context.Context, limit time.Duration) (context.Context, *patience) {
	p := &patience{limit: limit}
	p.ctx, p.cancel = context.WithCancelCause(ctx)
	p.timer = time.AfterFunc(limit, func() { p.cancel(errSilent) })
	p.timer.Stop()
	return p.ctx, p
}

func (p *patience) start() { p.timer.Reset(p.limit) }
func (p *patience) stop()  { p.timer.Stop() }

// end gives everything back, and says whether it was the silence that ended the request.
func (p *patience) end() error {
	p.timer.Stop()
	p.cancel(nil)
	if errors.Is(context.Cause(p.ctx), errSilent) {
		return errSilent
	}
	return nil
}

// answered is the body of an answer.
type answered struct {
	io.ReadCloser
	wait *patience
}

// Read implements io.Reader.
func (a *answered) Read(b []byte) (int, error) {
	a.wait.start()
	n, err := a.ReadCloser.Read(b)
	a.wait.stop()
	if err != nil && errors.Is(context.Cause(a.wait.ctx), errSilent) {
		err = errSilent
	}
	return n, err
}

// Close implements io.Closer.
func (a *answered) Close() error {
	err := a.ReadCloser.Close()
	_ = a.wait.end() // whoever reads has heard of it
	return err
}
