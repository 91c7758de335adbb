package source

import "github.com/weirstream/weir/platform/record/batch"

// assume records a time up to which downstream watermarks may have advanced without the split.
func (s *split) assume(watermark int64) {
	if watermark > s.Watermark && (s.Assumed == nil || watermark > *s.Assumed) {
		s.Assumed = &watermark
	}
}

// noteOverdue reports the rows of a batch that are overdue, before they are emitted; see operator.WatermarkTracker.NoteOverdue.
// times has an element for each physical row.
func (o *Operator) noteOverdue(s *split, b *batch.Batch, times []int64) {
	if s.Assumed == nil || s.Watermark >= *s.Assumed {
		s.Assumed = nil
		return
	}
	latest := s.Watermark
	for i := range b.Len() {
		if t := times[b.Row(i)]; t <= *s.Assumed {
			latest = max(latest, t)
		}
	}
	if latest > s.Watermark {
		o.ctx.Watermarks.NoteOverdue(latest)
	}
}
