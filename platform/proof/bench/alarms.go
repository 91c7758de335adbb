package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	alarmType   = "bench.weir/alarm"
	alarmOutbox = "functions.outbox"
	alarmsAll   = 1_000_000
	alarmsRate  = 20_000 // due a second
	alarmsLast  = 10 * time.Second
	alarmsHead  = 8 * time.Second // from sending the first to when it is due
)

// runAlarms has a million addresses wait for a message of their own each, and
// measures how late those arrive that become due meanwhile.
func runAlarms(ctx context.Context, c *config) error {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer r.close()
	out, err := r.topic(ctx, "rung", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := r.push(ctx, "alarm", "bin/bench.wasm"); err != nil {
		return err
	}
	err = r.apply(ctx, fmt.Sprintf(`
pipeline: alarm
module: alarm
checkpoint: {interval: 1s}
functions:
  types: [%s]
  parallelism: 2
  egress: [{id: bench.weir/rung, topic: rung, guarantee: at_least_once}]
`, alarmType))
	if err != nil {
		return err
	}
	soon := int(alarmsRate * alarmsLast.Seconds())
	before := readOdometer()
	client := weirv1connect.NewFunctionServiceClient(http.DefaultClient, r.server.URL())
	if err := setAlarms(ctx, client, soon, alarmsAll, time.Now().Add(time.Hour)); err != nil {
		return err
	}
	pending := func(least int) func(*weirv1.PipelineStatus) bool {
		return func(s *weirv1.PipelineStatus) bool { return int(operatorOf(s, alarmOutbox).GetTimers()) >= least }
	}
	if err := r.until(ctx, "alarm", pending(alarmsAll-soon)); err != nil {
		return err
	}
	m := before.to(readOdometer(), uint64(alarmsAll-soon))
	fmt.Printf("scheduled      %.0f per second, %.0f ns of CPU each\n", m.rate, m.cpuNs)
	reading, stop := context.WithCancel(ctx)
	defer stop()
	l := &lateness{}
	if err := l.read(reading, r, out); err != nil {
		return err
	}
	first := time.Now().Add(alarmsHead)
	if err := setAlarms(ctx, client, 0, soon, first); err != nil {
		return err
	}
	err = r.until(ctx, "alarm", func(s *weirv1.PipelineStatus) bool {
		if pending(alarmsAll)(s) {
			o := operatorOf(s, alarmOutbox)
			fmt.Printf("pending        %d, %.0f B each in memory\n", o.Timers, float64(o.StateBytes)/float64(o.Timers))
			return true
		}
		return time.Since(first) > 0
	})
	if err != nil {
		return err
	}
	time.Sleep(time.Until(first))
	end, err := c.profiled("timers")
	if err != nil {
		return err
	}
	before = readOdometer()
	time.Sleep(alarmsLast)
	m = before.to(readOdometer(), uint64(soon))
	end()
	time.Sleep(2 * time.Second) // the last ones
	stop()
	l.wait.Wait()
	slices.Sort(l.times)
	if len(l.times) < soon {
		return fmt.Errorf("received only %d of %d messages", len(l.times), soon)
	}
	fmt.Printf("delay          p50 %.1f ms  p99 %.1f ms  max %.1f ms  (%d messages at %d/s), %.0f ns of CPU each\n",
		quantile(l.times, 0.5), quantile(l.times, 0.99), l.times[len(l.times)-1], len(l.times), alarmsRate, m.cpuNs)
	return nil
}

// setAlarms sends messages to the addresses from first to last, due one after the
// other at alarmsRate.
func setAlarms(ctx context.Context, client weirv1connect.FunctionServiceClient, first, last int, from time.Time) error {
	const atOnce = 10_000
	for at := first; at < last; at += atOnce {
		var messages []*weirv1.FunctionMessage
		for i := at; i < min(at+atOnce, last); i++ {
			due := from.Add(time.Duration(i-first) * time.Second / alarmsRate)
			value := binary.LittleEndian.AppendUint64(nil, uint64(due.UnixMicro()))
			messages = append(messages, &weirv1.FunctionMessage{Type: alarmType, Id: fmt.Sprintf("acct-%d", i), Typename: "io.weir/bytes", Value: append(value, 0)})
		}
		if _, err := client.Send(ctx, connect.NewRequest(&weirv1.SendRequest{Messages: messages})); err != nil {
			return err
		}
	}
	return nil
}

// lateness collects how late messages are when they can be read.
type lateness struct {
	wait sync.WaitGroup

	mu    sync.Mutex // guards times
	times []float64
}

func (l *lateness) read(ctx context.Context, r *rig, topic jetstream.Topic) error {
	return readAll(ctx, r, topic, schema.Raw(), &l.wait, func(f connector.Fetch) {
		now := time.Now()
		l.mu.Lock()
		defer l.mu.Unlock()
		for i := range f.Batch.Len() {
			due := int64(binary.LittleEndian.Uint64(f.Batch.Columns[1].BytesAt(f.Batch.Row(i))))
			l.times = append(l.times, float64(now.UnixMicro()-due)/1000)
		}
	})
}
