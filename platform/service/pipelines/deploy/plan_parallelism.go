package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// rescaling is how the running pipeline differs from its file because of weir pipeline rescale.
type rescaling struct {
	graph  *jobgraph.Graph // as it runs
	widths map[string]int  // of the rescaled operators, by ID
	common int             // the parallelism that several of them share, which new operators get; 0 if there is none
}

// rescalingOf returns how a pipeline has been rescaled, or nil if it has not been or its next file sets the parallelism.
func (s *Service) rescalingOf(ctx context.Context, old *catalog.Pipeline, next *pipelinespec.Pipeline) *rescaling {
	if next.Parallelism != 0 || old.Current.Load != nil || old.Current.Slots() == 1 {
		return nil
	}
	// A previous file that cannot be planned any more must not prevent the apply that corrects it.
	var alone *planner.Plan
	current, err := s.resolveRevision(ctx, old, &old.Current)
	if err == nil {
		alone, err = s.place(ctx, current, planOptions{})
	}
	if err != nil {
		return nil
	}
	r, specified, count := &rescaling{graph: current.oldGraph, widths: map[string]int{}}, widthsIn(alone.Graph, alone), map[int]int{}
	for name, width := range widthsIn(current.oldGraph, alone) {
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
	if len(r.widths) == 0 {
		return nil
	}
	return r
}

// widthsIn returns the parallelism that a graph has for the sources, operators and sinks of a plan.
func widthsIn(g *jobgraph.Graph, of *planner.Plan) planner.Scale {
	scale, _, _ := scaleTo(of.File, of.IDs, g, 0, "") // only a change can be rejected
	return scale
}

// keepRescaling plans the file again with the rescaled parallelism, except where the file sets one.
func (s *Service) keepRescaling(ctx context.Context, p *plan) error {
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
	options := p.planOptions
	options.scale = scale
	scaled, err := s.place(ctx, p.with(&file), options)
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		(*warnings)(&p.Warnings).add("to rescale it again, run weir pipeline rescale", "the pipeline returns to the parallelism of its file, because %s", bad.Problems[0].Message)
		return nil
	}
	if err != nil {
		return err
	}
	scaled.File, p.Plan, p.ownSlots = alone.File, scaled, slotsOf(alone.Graph)
	return nil
}

func slotsOf(g *jobgraph.Graph) int { return slices.Max(catalog.Widths(g)) }

// widthOf returns the parallelism with which an existing pipeline continues under autoscaling.
func widthOf(old *catalog.Pipeline) int {
	if l := old.Current.Load; l != nil {
		return l.Width
	}
	return old.Current.Slots()
}

// load returns the catalog's record of the autoscaling range and of the parallelism chosen within it.
func (p *plan) load() *catalog.Load {
	r := p.File.Follows
	if r == (pipelinespec.Range{}) {
		return nil
	}
	l := &catalog.Load{Least: r.Least, Most: r.Most, Width: p.File.Parallelism}
	if p.old != nil && p.old.Current.Load != nil && p.old.Current.Load.Width == l.Width {
		l.Since, l.Cause = p.old.Current.Load.Since, p.old.Current.Load.Cause
	}
	return l
}

func whoseWidth(l *catalog.Load) string {
	if l == nil {
		return "fixed"
	}
	return fmt.Sprintf("autoscaled from %d to %d", l.Least, l.Most)
}

// checkWidest rejects a file that is valid at the current parallelism but not at its maximum parallelism.
func (s *Service) checkWidest(ctx context.Context, p *plan) error {
	if p.load() == nil {
		return nil
	}
	wide, err := s.place(ctx, p.with(p.compiled.At(p.compiled.Follows.Most)), p.planOptions)
	if err != nil {
		return err
	}
	for _, warning := range wide.Warnings {
		if !slices.Contains(p.Warnings, warning) {
			p.Warnings = append(p.Warnings, warning)
		}
	}
	return nil
}

// scaleTo returns the parallelism of each source, operator and sink of a file. If operator is set, it runs at n and the others
// are unchanged. Otherwise, all parts that follow the pipeline's parallelism run at n, and kept describes the rest. If n is 0,
// nothing changes. graphIDs translates the names in the file where the graph has other IDs.
func scaleTo(file *pipelinespec.Pipeline, graphIDs map[string]string, now *jobgraph.Graph, n int, operator string) (scale planner.Scale, kept []string, err error) {
	scale = planner.Scale{}
	var ids []string
	part := func(name string, own int, single bool) {
		id := cmp.Or(graphIDs[name], name)
		ids = append(ids, id)
		width := 0
		at := id
		if at == planner.FunctionsStage {
			at = planner.DispatchID // the head of their stage
		}
		grouped := false
		if stage, o, ok := now.Operator(at); ok {
			width, grouped = now.Stages[stage].Parallelism, o.Kind == sink.Kind && sink.CommitGroupOf(o.Config) != ""
			scale[name] = width
		}
		switch {
		case n == 0, grouped && n == 1:
		case grouped && operator == id:
			err = problem.Hint(problem.Refuse(pipelines.ErrRefused, "sink %s cannot have more than one task, because it commits each checkpoint in a single transaction", id),
				"to use a transaction per task, set the sink's parallelism in the file ('sink.parallelism' in SQL)")
		case grouped && operator == "":
			kept = append(kept, id+" stays at parallelism 1 because it commits each checkpoint in one transaction")
		case operator == id && single && n > 1 && width == 1:
			err = problem.Hint(problem.Refuse(pipelines.ErrRefused, "sink %s writes a single file and cannot have more than one task", id), "write to a directory (a path that ends in /)")
		case operator == id, operator == "" && own == 0 && !(single && width == 1):
			scale[name] = n
		case operator == "" && own != 0 && width != n:
			kept = append(kept, fmt.Sprintf("%s stays at parallelism %d, because it does not follow the pipeline's parallelism; if it can run in several tasks, use --operator %s", id, width, id))
		case operator == "" && single && n > 1:
			kept = append(kept, id+" stays at parallelism 1 because it writes a single file")
		}
	}
	for _, p := range partsOf(file) {
		part(p.name, p.own, p.single)
	}
	if operator != "" && !slices.Contains(ids, operator) {
		return nil, nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "unknown operator %q", operator), "the pipeline's operators are %s", strings.Join(ids, ", "))
	}
	return scale, kept, err
}

// inheritWidths gives the operators that a recompiled plan has added the parallelism of their first input.
func inheritWidths(file *pipelinespec.Pipeline, scale planner.Scale) {
	for i := range file.Operators {
		if o := &file.Operators[i]; scale[o.Name.Value] == 0 && o.Parallelism == 0 && len(o.Inputs) > 0 && scale[o.Inputs[0].From.Value] > 0 {
			scale[o.Name.Value] = scale[o.Inputs[0].From.Value]
		}
	}
}

// filePart is a source, operator or sink that can be rescaled.
type filePart struct {
	name   string
	own    int  // its parallelism in the file; 0 if it follows the pipeline's
	single bool // it writes a single file
}

func partsOf(file *pipelinespec.Pipeline) (parts []filePart) {
	part := func(name string, own int, single bool) { parts = append(parts, filePart{name, own, single}) }
	for i := range file.Sources {
		part(file.Sources[i].Name.Value, 0, false)
	}
	for i := range file.Operators {
		part(file.Operators[i].Name.Value, file.Operators[i].Parallelism, false)
	}
	for i := range file.Sinks {
		f := &file.Sinks[i]
		part(planner.SinkID(f.Name.Value), f.Parallelism, f.File.Value != "" && !strings.HasSuffix(f.File.Value, "/"))
	}
	if fn := file.Functions; fn != nil {
		part(planner.FunctionsStage, fn.Parallelism, false)
		for i := range fn.Ingress {
			if in := &fn.Ingress[i]; in.Input.Value == "" {
				part(planner.IngressID(in.Name.Value), 0, false)
			}
		}
	}
	return parts
}
