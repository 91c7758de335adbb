package worker

import (
	"sync"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
)

// omissions implements runtime.Services.Omissions. Each stored count goes to exactly one task: the first task of its
// operator or, if an edit has removed that operator, the first task of the graph.
func (r *region) omissions(operator string, task int) (out runtime.Omissions, err error) {
	g := r.start.Graph
	flow := sync.OnceValue(func() *omissions.Flow { return omissions.NewFlow(g, view.Kind, sink.Kind) })
	out.Results = func(columns string) []string { return flow().Results(operator + columns) }
	if task != 0 {
		return out, nil
	}
	first := operator == g.Stages[0].Operators[0].ID
	out.Restored, err = omissions.Read(r.ctx, r.job.options.Blobs, r.start.Manifest, func(owner string) bool {
		return owner == operator || first && !flow().Has(owner)
	})
	out.Restored.Trim()
	return out, err
}
