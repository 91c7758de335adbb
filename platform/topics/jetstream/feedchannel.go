package jetstream

import (
	"fmt"
	"sync"

	"github.com/nats-io/nats.go"
)

// A feed's channel has room for two batches, and for status messages. Its batches have at most smallFeed messages until
// it has a backlog, because a large channel takes 40 KiB, which every garbage collection scans.
const (
	smallFeed      = 128
	statusMessages = 64
)

// largeFeedChannels serves the feeds of short queries.
var largeFeedChannels = sync.Pool{New: func() any { return newFeedChannel(maxFeed) }}

func newFeedChannel(batch int) chan *nats.Msg { return make(chan *nats.Msg, 2*batch+statusMessages) }

// room returns the largest batch for the feed's channel.
func (f *feed) room() int { return (cap(f.msgs) - statusMessages) / 2 }

// subscribe opens a new inbox and channel.
func (f *feed) subscribe() error {
	if f.backlogged {
		f.msgs = largeFeedChannels.Get().(chan *nats.Msg)
	} else {
		f.msgs = newFeedChannel(smallFeed)
	}
	f.inbox, f.replay.verified = nats.NewInbox()+".", 0 // the count refers to the old channel
	sub, err := f.nc.ChanSubscribe(f.inbox+"*", f.msgs)
	if err != nil {
		return fmt.Errorf("cannot open partition %d of topic %s: %w", f.partition, f.topic.Name, err)
	}
	f.sub = sub
	return nil
}

// unsubscribe discards the channel. It does nothing if that has happened before, or if the connection is closed.
func (f *feed) unsubscribe() {
	if f.sub.Unsubscribe() != nil {
		return
	}
	if f.room() == maxFeed {
		for len(f.msgs) > 0 {
			<-f.msgs
		}
		largeFeedChannels.Put(f.msgs)
	}
	f.msgs = nil
}
