package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	// keySeconds is the time after which a key repeats. A key that changed twice in one commit would have only one result.
	keySeconds   = 12
	drainTimeout = time.Minute
)

// record is an input or, with its count, a result.
type record struct {
	Key   string `json:"k"`
	Sent  int64  `json:"sent"` // Unix microseconds
	Count int    `json:"n"`
}

// load publishes records at a constant rate, and checks their results.
type load struct {
	config
	server *server
	sent   int

	mu       sync.Mutex // guards the fields below
	received int
	counts   map[string]int
	delays   []time.Duration
	failure  error
}

type cost struct {
	cpus, bytesPerRecord float64
	peakBytes            uint64
}

func newLoad(s *server, c config) (*load, error) {
	l := &load{config: c, server: s, counts: map[string]int{}}
	for i := range c.pipelines {
		if _, err := s.conn.Subscribe(outputPrefix(i)+">", l.receive); err != nil {
			return nil, err
		}
	}
	return l, s.conn.Flush()
}

func outputPrefix(pipeline int) string { return fmt.Sprintf("weir.t.default.out%d.", pipeline) }

func (l *load) receive(m *nats.Msg) {
	var r record
	err := json.Unmarshal(m.Data, &r)
	if r.Key == historyKey {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received, l.delays = l.received+1, append(l.delays, time.Since(time.UnixMicro(r.Sent)))
	if l.counts[r.Key]++; l.failure == nil && (err != nil || r.Count != l.counts[r.Key]) {
		l.failure = fmt.Errorf("received %s, expected the count %d", m.Data, l.counts[r.Key])
	}
}

// send publishes for a duration, and returns what the server has used meanwhile.
func (l *load) send(ctx context.Context, duration time.Duration) (cost, error) {
	before, err := l.server.usage()
	if err != nil {
		return cost{}, err
	}
	perSecond, start := l.pipelines*l.rate, time.Now()
	records := int(duration.Seconds() * float64(perSecond))
	for i := range records {
		key := l.sent % (perSecond * keySeconds)
		body := fmt.Appendf(nil, `{"k":"k%d","sent":%d}`, key, time.Now().UnixMicro())
		if err := l.server.conn.Publish(fmt.Sprintf("in%d.k%d", key%l.pipelines, key), body); err != nil {
			return cost{}, err
		}
		l.sent++
		if !backoff.Sleep(ctx, time.Duration(i+1)*time.Second/time.Duration(perSecond)-time.Since(start)) {
			return cost{}, ctx.Err()
		}
	}
	after, err := l.server.usage()
	return cost{
		cpus:           (after.cpuSeconds - before.cpuSeconds) / time.Since(start).Seconds(),
		bytesPerRecord: float64(after.writtenBytes-before.writtenBytes) / float64(records),
		peakBytes:      after.peakBytes,
	}, err
}

// run is like send, but also waits for all results and returns their sorted latencies.
func (l *load) run(ctx context.Context, duration time.Duration) (used cost, delays []time.Duration, err error) {
	if used, err = l.send(ctx, duration); err != nil {
		return used, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for {
		l.mu.Lock()
		received, failure := l.received, l.failure
		delays, l.delays = append(delays, l.delays...), nil
		l.mu.Unlock()
		if received >= l.sent || failure != nil {
			slices.Sort(delays)
			return used, delays, failure
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return used, nil, fmt.Errorf("received %d of %d results: %w", received, l.sent, ctx.Err())
		}
	}
}
