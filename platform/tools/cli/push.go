package cli

import (
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/metrics/push"
	"github.com/weirstream/weir/platform/base/trace"
)

func (a *app) pushFlags(cmd *cobra.Command, p *Pushing) {
	f := cmd.Flags()
	f.StringSliceVar(&p.MetricsTo, "metrics-to", nil, "comma-separated endpoints to push metrics to: otlp+http://HOST:4318, statsd://HOST, datadog://HOST, graphite://HOST, ganglia://HOST or log:")
	f.DurationVar(&p.MetricsEvery, "metrics-interval", push.DefaultEvery, "interval at which metrics are pushed to --metrics-to")
	f.StringSliceVar(&p.TracesTo, "traces-to", nil, "comma-separated OpenTelemetry collectors to send traces of records and calls to, such as otlp+http://HOST:4318")
	f.Float64Var(&p.TracesShare, "traces-sample-rate", trace.DefaultSampleRate, "fraction of records without a trace context that are sampled, from 0 to 1")
	p.MetricsHeaders = a.env.Getenv("OTEL_EXPORTER_OTLP_HEADERS")
}
