package worker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/record/element"
)

// Exchange connects the tasks of an attempt with those on other workers.
type Exchange interface {
	// Open lets the attempt's channels in from now on; failed is told when one of
	// them breaks. The returned function ends it and waits until nothing of it runs.
	Open(a remote.Attempt, inlets map[remote.Channel]remote.Inlet, failed func(error)) (end func())
	// Dial opens the way to another worker, waiting until that runs the attempt.
	Dial(ctx context.Context, to Peer, a remote.Attempt) (Link, error)
}

// Link leads to the tasks of one attempt on one other worker.
type Link interface {
	Channel(c remote.Channel, s *schema.Schema) runtime.Sender
	Close()
}

// uplink is a link that tasks may name before it is there.
type uplink struct {
	peer Peer
	up   chan struct{} // closed when link is set
	link Link
}

// dial brings a link up. It is a part of the attempt like a task: without it nothing is ready.
func (r *region) dial(l *uplink) {
	link, err := r.job.options.Exchange.Dial(r.ctx, l.peer, r.exchanged())
	if err != nil {
		if r.ctx.Err() == nil {
			r.exchangeFailed(fmt.Errorf("cannot connect to the worker with epoch %d at %s: %w", l.peer.Epoch, l.peer.Address, err))
		}
		return
	}
	l.link = link
	close(l.up)
	r.partOpened(0)
}

// exchangeFailed ends the region's attempt: what was under way on the link is lost.
func (r *region) exchangeFailed(err error) {
	if r.ctx.Err() == nil {
		r.Failed(runtime.TaskID{Stage: r.tasks[0].ID().Stage}, err)
	}
}

// farSender is the sending end of a channel to another worker.
type farSender struct {
	link    *uplink
	channel remote.Channel
	schema  *schema.Schema

	once sync.Once
	far  runtime.Sender
}

// Send waits for the link first.
func (s *farSender) Send(ctx context.Context, e element.Element) error {
	select {
	case <-s.link.up:
	default:
		select {
		case <-s.link.up:
		case <-ctx.Done():
			if e.Batch != nil {
				e.Batch.Release()
			}
			return context.Cause(ctx)
		}
	}
	return s.sender().Send(ctx, e)
}

func (s *farSender) sender() runtime.Sender {
	s.once.Do(func() {
		s.far = s.link.link.Channel(s.channel, s.schema)
		if o, ok := s.far.(*remote.Outlet); ok {
			o.StartSlowly()
		}
	})
	return s.far
}

// Window returns the window of the channel, in rows, or 0 if there is no limit.
func (s *farSender) Window() int {
	if o, ok := s.far.(*remote.Outlet); ok { // only the sending task calls Window and Send
		return o.Window()
	}
	return 0
}

// Waited is the time spent waiting for the receiver.
func (s *farSender) Waited() time.Duration {
	select {
	case <-s.link.up:
	default:
		return 0
	}
	if w, ok := s.sender().(interface{ Waited() time.Duration }); ok {
		return w.Waited()
	}
	return 0
}
