package status

import (
	"context"

	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// addWriters names the writers that keep the watermarks of sources behind those of their partitions.
func (s *Service) addWriters(ctx context.Context, p *catalog.Pipeline, f *diagnose.Facts) {
	if s.Options.HoldingWriter == nil {
		return
	}
	for _, stage := range f.Stages {
		for _, task := range stage.Tasks {
			for i := range task.Operators {
				if o := &task.Operators[i]; o.Kind == diagnose.Source && o.Watermark.Before(o.Splits.SlowAt) {
					o.Writer, _ = s.Options.HoldingWriter(ctx, p, o.ID, o.Splits.SlowAt.UnixMicro()) // other causes report an outage
				}
			}
		}
	}
}
