package server

import (
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/metrics/push"
	"github.com/weirstream/weir/platform/base/trace"
)

// pushMetrics pushes metrics to the collectors that do not scrape them.
func (n *node) pushMetrics(snapshot func() metrics.Snapshot) error {
	o := &n.options
	if len(o.MetricsTo) == 0 {
		return nil
	}
	stop, err := push.Start(o.MetricsTo, push.Options{
		Gatherer: metrics.NewRegistry(snapshot), Every: o.MetricsEvery, Headers: o.MetricsHeaders,
		Instance: n.listener.Addr().String(), Version: o.Version, Log: n.log(), Clock: o.Clock,
	})
	if err == nil {
		n.shutdown.do(stepMetricsPush, stop)
	}
	return err
}

// traceRecords starts tracing records, if that is configured.
func (n *node) traceRecords() (err error) {
	o := &n.options
	n.tracer, err = trace.Start(trace.Options{
		To: o.TracesTo, Share: o.TracesShare, Headers: o.MetricsHeaders, Instance: n.listener.Addr().String(), Version: o.Version, Log: n.log(), Clock: o.Clock,
	})
	if err == nil {
		n.shutdown.do(stepTracer, n.tracer.Close)
	}
	return err
}
