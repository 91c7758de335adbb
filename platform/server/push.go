package server

import (
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/metrics/push"
	"github.com/weirstream/weir/platform/base/trace"
)

// pushMetrics pushes metrics to the collectors that do not scrape them.
func (s *process) pushMetrics() (err error) {
	o := &s.options
	if len(o.MetricsTo) == 0 {
		return nil
	}
	s.unpush, err = push.Start(o.MetricsTo, push.Options{
		Gatherer: metrics.NewRegistry(s.snapshot), Every: o.MetricsEvery, Headers: o.MetricsHeaders,
		Instance: s.listener.Addr().String(), Version: o.Version, Log: s.log(), Clock: o.Clock,
	})
	return err
}

// traceRecords starts tracing records, if that is configured.
func (s *process) traceRecords() (err error) {
	o := &s.options
	s.tracer, err = trace.Start(trace.Options{
		To: o.TracesTo, Share: o.TracesShare, Headers: o.MetricsHeaders, Instance: s.listener.Addr().String(), Version: o.Version, Log: s.log(), Clock: o.Clock,
	})
	return err
}
