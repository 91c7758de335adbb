package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const feedEvery = 100 * time.Millisecond

// feed publishes frames of records of 100 B. The values of a key count up, and all of its records
// are in one partition.
type feed struct {
	publisher *jetstream.Publisher
	rng       *rand.Rand
	builder   *frame.Builder
	encoder   frame.StoredEncoder
	message   []byte
	noise     []byte // from which padding is cut
	next      []int64
	given     int
	partition int
}

func newFeed(ctx context.Context, r *rig, to jetstream.Topic) (*feed, error) {
	p, err := jetstream.NewPublisher(ctx, r.conn, to, jetstream.PublisherOptions{})
	if err != nil {
		return nil, err
	}
	f := &feed{publisher: p, rng: rand.New(rand.NewPCG(1, 2)), builder: frame.NewBuilder(schema.MustParse(flowSchema)), noise: make([]byte, 1<<16), next: make([]int64, flowKeys)}
	for i := range f.noise {
		f.noise[i] = 'a' + byte(f.rng.IntN(26))
	}
	return f, nil
}

// give publishes a number of records without waiting until they are stored.
func (f *feed) give(ctx context.Context, records int) (err error) {
	const partitions = 8
	for records > 0 {
		b := f.builder
		b.Reset()
		for range min(frameRows, records) {
			key, pad := f.partition+partitions*f.rng.IntN(flowKeys/partitions), f.rng.IntN(len(f.noise)-padBytes)
			b.Column(0).AppendInt64(int64(key))
			b.Column(1).AppendInt64(f.next[key])
			b.Column(2).AppendBytes(f.noise[pad : pad+padBytes])
			f.next[key]++
		}
		if f.message, err = f.encoder.Append(f.message[:0], &frame.Stored{Schema: b.Schema(), Rows: b.Rows(), Columns: b.Columns()}, frame.CodecNone); err != nil {
			return err
		}
		if _, err := f.publisher.PublishFrame(ctx, f.partition, f.message); err != nil {
			return err
		}
		f.partition = (f.partition + 1) % partitions
		f.given += b.Rows()
		records -= b.Rows()
	}
	return nil
}

// giveAt publishes records at a rate per second for a duration.
func (f *feed) giveAt(ctx context.Context, rate int, last time.Duration) error {
	tick := time.NewTicker(feedEvery)
	defer tick.Stop()
	before := f.given
	for begin := time.Now(); time.Since(begin) < last; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		due := int(float64(rate)*time.Since(begin).Seconds()) - (f.given - before)
		if err := f.give(ctx, min(due, rate)); err != nil { // any remainder is published on the next ticks
			return err
		}
	}
	return nil
}

// close waits until everything is stored.
func (f *feed) close(ctx context.Context) error {
	return errors.Join(f.publisher.Flush(ctx), f.publisher.Close())
}
