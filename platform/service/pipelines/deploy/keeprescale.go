package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// rescaling is how the running pipeline differs from its file because of weir pipeline rescale.
type rescaling struct {
	graph  *jobgraph.Graph // as it runs
	widths map[string]int  // of the rescaled operators, by ID
	common int             // the parallelism that several of them share, which new operators get; 0 if there is none
}

// recallRescaling sets p.rescaling if the pipeline has been rescaled and the new file leaves the parallelism open.
func (s *Service) recallRescaling(ctx context.Context, p *planned, next *pipelinespec.Pipeline) {
	current := &p.old.Current
	if next.Parallelism != 0 || current.Load != nil || current.Slots() == 1 {
		return
	}
	// A previous file that cannot be planned any more must not prevent the apply that corrects it.
	_, file, w, err := s.again(ctx, p.old, current)
	if err != nil {
		return
	}
	alone, problems := planner.Make(file, w)
	if len(problems) > 0 || w.err != nil {
		return
	}
	r, specified, count := &rescaling{graph: p.oldGraph, widths: map[string]int{}}, widthsIn(alone.Graph, alone), map[int]int{}
	for name, width := range widthsIn(p.oldGraph, alone) {
		if width != specified[name] {
			r.widths[cmp.Or(alone.IDs[name], name)] = width
			count[width]++
		}
	}
	for width, n := range count {
		if n > 1 && cmp.Or(n-count[r.common], width-r.common) > 0 {
			r.common = width
		}
	}
	if len(r.widths) > 0 {
		p.rescaling = r
	}
}

// widthsIn returns the parallelism that a graph has for the sources, operators and sinks of a plan.
func widthsIn(g *jobgraph.Graph, of *planner.Plan) planner.Scale {
	scale, _, _ := scaleTo(of.File, of.IDs, g, 0, "") // only a change can be rejected
	return scale
}

// keepRescaling plans the file again with the rescaled parallelism, except where the file sets one.
func (p *planned) keepRescaling(w *world) error {
	r, alone := p.rescaling, p.Plan
	if r == nil {
		return nil
	}
	scale, existing, file := widthsIn(alone.Graph, alone), widthsIn(r.graph, alone), *alone.File
	for _, part := range partsOf(&file) {
		_, exists := existing[part.name]
		switch width := r.widths[cmp.Or(alone.IDs[part.name], part.name)]; {
		case part.own != 0 || part.single:
		case width != 0:
			scale[part.name] = width
		case !exists:
			delete(scale, part.name)
			file.Parallelism = r.common
		}
	}
	plan, problems := planner.MakeScaled(&file, w, scale)
	if len(problems) > 0 {
		p.warn("to rescale it again, run weir pipeline rescale", "the pipeline returns to the parallelism of its file, because %s", problems[0].Message)
		return w.err
	}
	plan.File, p.Plan, p.fileSlots = alone.File, plan, 0
	if own := slices.Max(catalog.Widths(alone.Graph)); own != slices.Max(catalog.Widths(plan.Graph)) {
		p.fileSlots = own
	}
	return w.err
}
