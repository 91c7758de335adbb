// Package local carries elements between tasks of one process: a queue per
// receiving task and credits per channel, so that one slow receiver holds back
// only those who send to it. It must not know what an operator is.
package local

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/stopwatch"
	"github.com/weirstream/weir/platform/record/element"
)

// Credits is how many elements of one channel may wait at the receiver. With
// batches of about a thousand rows that is some ten milliseconds of work.
const Credits = 8

// InitialCredits applies until the cost of a channel's elements is known.
const InitialCredits = 2

// Patience is about how much work may wait at a receiver: barriers stand behind it. Where
// elements take long, their channels have fewer credits, but never less than one.
const Patience = 400 * time.Millisecond

// MaxQueuedBytes is about how much one channel may queue at the receiver. A channel of large batches has fewer credits.
const MaxQueuedBytes = 16 << 20

// MaxJobQueuedBytes is about how much all tasks of a job may queue in one process. The receivers of a shuffle share each
// batch, so this memory grows with the number of tasks, not of channels.
const MaxJobQueuedBytes = 128 << 20

// Message is an element and the channel it came by.
type Message struct {
	Channel int
	Element element.Element
	// Bytes is the size of the element.
	Bytes int
}

// Inbox is the input queue of one task. All channels of the task share C, and each channel has its own credits. The
// receiving task's goroutine reads C and calls Done and Pace. Each Channel has one sending goroutine.
//
// Invariants:
//   - An element takes a credit of its channel before it is queued, and the capacity of C is the sum of all credits.
//     Writing to C therefore never blocks: a sender waits only for its own credits, and Put never waits.
//   - The receiver calls Done once per message, after it has handled the message. A message that is held for barrier
//     alignment keeps its credit, so the task can read on in C for the other channels without unbounded buffering.
//   - The elements of a channel stay in order. Barriers and watermarks are meaningful only by their position among the
//     batches.
//   - A slow receiver withholds credits to keep barriers from waiting behind a long queue, but leaves each channel at
//     least one.
//
// A queued batch carries one reference, which passes to the receiver or is released by Drop.
type Inbox struct {
	C        chan Message
	channels []*Channel
	maxBytes int          // per channel
	capacity atomic.Int64 // see SetCapacity
	senders  atomic.Int64 // the channels that have carried rows

	// Owned by the receiver.
	cost time.Duration // of an element, about: it rises at once and falls slowly
	size int           // of an element, likewise
	keep int           // credits that a channel does not get
}

// NewInbox makes the inbox of a task with n channels.
func NewInbox(n int) *Inbox {
	in := &Inbox{C: make(chan Message, n*Credits), channels: make([]*Channel, n), maxBytes: MaxQueuedBytes}
	for i := range in.channels {
		in.channels[i] = &Channel{inbox: in, number: i, credits: make(chan struct{}, Credits)}
	}
	return in
}

// ShareMemory limits the inbox to its share of MaxJobQueuedBytes. Call it before anything is sent.
func (in *Inbox) ShareMemory(inboxes int) {
	in.maxBytes = min(MaxQueuedBytes, MaxJobQueuedBytes/max(inboxes, 1))
}

// Doubt lets only two elements of a channel wait until it is known how long they take. It is
// said before anything is sent.
func (in *Inbox) Doubt() {
	in.capacity.Store(1)
	for _, c := range in.channels {
		for ; c.kept < Credits-InitialCredits; c.kept++ {
			c.credits <- struct{}{}
		}
	}
}

// Channel gives the sending end of a channel.
func (in *Inbox) Channel(i int) *Channel { return in.channels[i] }

// Feed says that a channel's elements come from elsewhere by Put. returned is
// told the bytes of each one that has been handled, by the task's goroutine.
func (in *Inbox) Feed(i int, returned func(bytes int)) *Channel {
	c := in.channels[i]
	c.returned = returned
	for ; c.kept > 0; c.kept-- {
		<-c.credits
	}
	return c
}

// Pace takes in how long the last message took.
func (in *Inbox) Pace(took time.Duration) {
	in.cost = max(took, in.cost-in.cost/8)
	all := in.cost * time.Duration(len(in.channels))
	credits := min(Credits, in.maxBytes/max(in.size, 1))
	if all > Patience/Credits {
		credits = min(credits, int(Patience/all))
	}
	in.keep = Credits - max(credits, 1)
}

// SetCapacity sets the number of rows that the receiver processes within Patience. 0 means that the receiver is fast
// enough for batches of any size.
func (in *Inbox) SetCapacity(rows int) { in.capacity.Store(int64(rows)) }

// Done gives back the credit of a message that has been handled.
func (in *Inbox) Done(m Message) {
	c := in.channels[m.Channel]
	if m.Element.Batch != nil { // the watermarks of many channels would hide the size of the batches
		in.size = max(m.Bytes, in.size-in.size/8)
	}
	if c.returned != nil { // the other process counts credits by itself
		<-c.credits
		c.returned(m.Bytes)
		return
	}
	if c.kept < in.keep {
		c.kept++
		return
	}
	<-c.credits
	if c.kept > in.keep { // one by one: the next message may be a slow one
		<-c.credits
		c.kept--
	}
}

// Drop releases what is still queued; for use after both ends have stopped.
func (in *Inbox) Drop() {
	for {
		select {
		case m := <-in.C:
			if m.Element.Batch != nil {
				m.Element.Batch.Release()
			}
		default:
			return
		}
	}
}

// Channel is the sending end from one task to another. One goroutine sends.
type Channel struct {
	inbox   *Inbox
	number  int
	credits chan struct{}
	waited  stopwatch.Watch
	kept    int  // of the credits, by the receiver
	hasSent bool // it is counted in Inbox.senders

	returned func(bytes int) // nil: the sender is in this process
}

// Send queues an element, waiting for credit; it takes over the batch's
// reference, also when it gives up with ctx's error.
func (c *Channel) Send(ctx context.Context, e element.Element) error {
	select {
	case c.credits <- struct{}{}:
	default:
		c.waited.Start(time.Now())
		defer func() { c.waited.Stop(time.Now()) }()
		select {
		case c.credits <- struct{}{}:
		case <-ctx.Done():
			if e.Batch != nil {
				e.Batch.Release()
			}
			return context.Cause(ctx)
		}
	}
	m := Message{Channel: c.number, Element: e}
	if e.Batch != nil {
		m.Bytes = e.Batch.Size()
	}
	c.enqueue(m)
	return nil
}

func (c *Channel) enqueue(m Message) {
	if !c.hasSent && m.Element.Batch != nil {
		c.hasSent = true
		c.inbox.senders.Add(1)
	}
	c.inbox.C <- m
}

// Put queues an element without ever waiting, and takes over the batch's
// reference; false: the channel has no credit left, and the element is not taken.
func (c *Channel) Put(e element.Element, bytes int) bool {
	select {
	case c.credits <- struct{}{}:
		c.enqueue(Message{Channel: c.number, Element: e, Bytes: bytes})
		return true
	default:
		return false
	}
}

// Window returns the channel's share of the receiver's capacity, in rows, or 0 if there is no limit.
// Channels that have never carried rows get no share, such as those of source tasks without a split.
func (c *Channel) Window() int {
	rows := c.inbox.capacity.Load()
	if rows == 0 {
		return 0
	}
	return int(max(rows/max(c.inbox.senders.Load(), 1), 1))
}

// Withheld returns how many credits the sender should leave unused. Only the receiver's goroutine can call it.
func (c *Channel) Withheld() int { return c.inbox.keep }

// Waited is the time spent waiting for credit: the backpressure on the sender.
func (c *Channel) Waited() time.Duration { return c.waited.Total() }

// Queued is the number of elements that wait at the receiver, and of credits that it keeps.
func (c *Channel) Queued() int { return len(c.credits) }
