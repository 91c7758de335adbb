// Package push sends the metrics of /metrics to OpenTelemetry collectors, StatsD, Datadog, Graphite,
// Ganglia and the log.
//
// An unavailable target affects only its own data: each export has its own timeout, and nothing is
// queued. Counters are sent with their current value, so no count is lost.
package push

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/weirstream/weir/platform/base/otlp"
)

// The push intervals, and the timeout of one export.
const (
	// DefaultEvery is the default push interval.
	DefaultEvery = 15 * time.Second
	// MinEvery is the shortest push interval. It prevents a typo from saturating a CPU.
	MinEvery  = time.Second
	sendLimit = 5 * time.Second
)

// Options configures the metrics and their resource attributes.
type Options struct {
	Gatherer prometheus.Gatherer
	Every    time.Duration // 0 means DefaultEvery
	Instance string        // identifies this process
	Version  string
	// Headers are added to HTTP requests. The format is that of OTEL_EXPORTER_OTLP_HEADERS: name=value,name=value.
	Headers string
	Log     *slog.Logger
	Clock   func() time.Time
}

// target receives all metric families in one call. Only one goroutine uses it.
type target interface {
	send(ctx context.Context, families []*dto.MetricFamily, now time.Time) error
}

// Check validates a target address.
func Check(address string) error {
	_, err := open(address, &Options{})
	return err
}

// open returns the target for an address.
func open(address string, o *Options) (target, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("invalid metrics target %q: %w", address, err)
	}
	port := map[string]string{"otlp+http": otlp.Port, "otlp+https": otlp.Port, "statsd": "8125", "datadog": "8125", "graphite": "2003", "ganglia": "8649"}[u.Scheme]
	switch {
	case u.Scheme == "log":
		return &journal{log: o.Log}, nil
	case port == "":
		return nil, fmt.Errorf("invalid metrics target %q; use log:, otlp+http://HOST:4318, otlp+https://…, statsd://HOST:8125, datadog://HOST:8125, "+
			"ganglia://HOST:8649 or graphite://HOST:2003", address)
	case u.Hostname() == "":
		return nil, fmt.Errorf("metrics target %q has no host; use %s://HOST:%s", address, u.Scheme, port)
	}
	if u.Port() != "" {
		port = u.Port()
	}
	host := net.JoinHostPort(u.Hostname(), port)
	switch u.Scheme {
	case "statsd":
		return &lines{network: "udp", address: host, write: statsd, counts: map[string]float64{}}, nil
	case "datadog":
		return &lines{network: "udp", address: host, write: datadog, counts: map[string]float64{}}, nil
	case "ganglia":
		return &ganglia{address: host, prefix: u.Query().Get("prefix"), every: o.Every}, nil
	case "graphite":
		return &lines{network: "tcp", address: host, write: graphite}, nil
	}
	return newCollector(address, o)
}

// Start exports to each address until stop is called, which exports one last time.
func Start(addresses []string, o Options) (stop func(), err error) {
	if o.Every == 0 {
		o.Every = DefaultEvery
	}
	if o.Every < MinEvery {
		return nil, fmt.Errorf("metrics interval %v is too short; the minimum is %v", o.Every, MinEvery)
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	var senders []*sender
	for _, a := range addresses {
		t, err := open(a, &o)
		if err != nil {
			return nil, err
		}
		senders = append(senders, &sender{target: t, name: nameOf(a), o: &o})
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if len(senders) > 0 {
		running.Go(func() { run(ctx, senders, &o) })
	}
	return func() { cancel(); running.Wait() }, nil
}

// nameOf returns an address without the parts that may contain secrets.
func nameOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "a target"
	}
	u.User, u.RawQuery = nil, ""
	return u.String()
}

func run(ctx context.Context, senders []*sender, o *Options) {
	tick := time.NewTicker(o.Every)
	defer tick.Stop()
	for ended := false; !ended; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			ended = true
		}
		families, err := o.Gatherer.Gather()
		if err != nil && len(families) == 0 {
			o.Log.Warn("failed to gather metrics", "error", err)
			continue
		}
		var all sync.WaitGroup
		for _, s := range senders {
			all.Go(func() { s.send(families, o.Clock()) })
		}
		all.Wait()
	}
}

// sender logs once when a target starts failing, and once when it recovers.
type sender struct {
	target
	name string
	o    *Options
	down bool
}

func (s *sender) send(families []*dto.MetricFamily, now time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), min(sendLimit, s.o.Every))
	defer cancel()
	err := s.target.send(ctx, families, now)
	switch {
	case err != nil && !s.down:
		s.o.Log.Warn("failed to push metrics; retrying at the next interval", "target", s.name, "error", otlp.WithoutAddress(err))
	case err == nil && s.down:
		s.o.Log.Info("metrics push recovered", "target", s.name)
	}
	s.down = err != nil
}
