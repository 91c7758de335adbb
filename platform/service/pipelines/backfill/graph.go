package backfill

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func locate(g *jobgraph.Graph, id string) (stage jobgraph.StageID, index int, ok bool) {
	if stage, _, ok = g.Operator(id); ok {
		index = slices.IndexFunc(g.Stages[stage].Operators, func(o jobgraph.Operator) bool { return o.ID == id })
	}
	return stage, index, ok
}

func addStage(g *jobgraph.Graph, parallelism int, operators ...jobgraph.Operator) jobgraph.StageID {
	id := jobgraph.StageID(len(g.Stages))
	g.Stages = append(g.Stages, jobgraph.Stage{ID: id, Name: operators[0].ID, Parallelism: parallelism, Operators: operators})
	return id
}

// precede places a copy of an operator that forwards its input on each path into the operator with the given ID. A copy
// on an edge runs in the stage that sends the rows.
func precede(g *jobgraph.Graph, id string, forwarder jobgraph.Operator) {
	copies := 0
	reading := func(from *jobgraph.Stage, port jobgraph.Port) jobgraph.Operator {
		o := forwarder
		o.ID, o.Upstream = o.ID+"."+strconv.Itoa(copies), []jobgraph.Port{port}
		o.Inputs = []string{from.Operators[port.Operator].Outputs[port.Output]}
		o.Outputs = o.Inputs
		copies++
		return o
	}
	stage, at, _ := locate(g, id)
	to := &g.Stages[stage]
	for input := range to.Operators[at].Upstream {
		up := to.Operators[at].Upstream[input]
		if up.Operator >= 0 {
			insertAt(g, to, at, reading(to, up))
			to.Operators[at+1].Upstream[input] = jobgraph.Port{Operator: at}
			at++
			continue
		}
		for i := range g.Edges {
			if e := &g.Edges[i]; e.To == stage && e.Input == up.Output {
				from := &g.Stages[e.From]
				from.Operators = append(from.Operators, reading(from, jobgraph.Port{Operator: e.Operator, Output: e.Output}))
				e.Operator, e.Output = len(from.Operators)-1, 0
			}
		}
	}
}

// insertAt inserts an operator into a stage, and renumbers the references to the operators that follow it.
func insertAt(g *jobgraph.Graph, stage *jobgraph.Stage, at int, o jobgraph.Operator) {
	for i := range stage.Operators {
		for j, up := range stage.Operators[i].Upstream {
			if up.Operator >= at {
				stage.Operators[i].Upstream[j].Operator++
			}
		}
	}
	for i := range g.Edges {
		if e := &g.Edges[i]; e.From == stage.ID && e.Operator >= at {
			e.Operator++
		}
	}
	stage.Operators = slices.Insert(stage.Operators, at, o)
}

// inputOf returns the output that a sink reads, as the start of an edge.
func inputOf(g *jobgraph.Graph, sinkID string) jobgraph.Edge {
	stage, o, _ := g.Operator(sinkID)
	up := o.Upstream[0]
	if up.Operator >= 0 {
		return jobgraph.Edge{From: stage, Operator: up.Operator, Output: up.Output, Schema: o.Inputs[0]}
	}
	return g.Edges[slices.IndexFunc(g.Edges, func(e jobgraph.Edge) bool { return e.To == stage && e.Input == up.Output })]
}

// copyID is the ID of a copy of an original operator. Each region has its own copies, so that the staging graph has
// the regions of the final graph.
func copyID(region int, id string) string { return copyPrefix + strconv.Itoa(region) + "." + id }

const copyPrefix = pipelines.PreviousPrefix

// originalOf is the inverse of copyID. It returns false for an operator that is not a copy.
func originalOf(id string) (string, bool) {
	rest, isCopy := strings.CutPrefix(id, copyPrefix)
	_, original, _ := strings.Cut(rest, ".")
	return original, isCopy
}

// copyQuery copies the operators that compute an output of the original graph into a region of the staging graph,
// unless they are there already, and returns the output of the copy. Their dead letters are discarded.
func copyQuery(staging *jobgraph.Graph, region int, original *jobgraph.Graph, output jobgraph.Edge) (jobgraph.Edge, error) {
	from := &original.Stages[output.From]
	o := from.Operators[output.Operator]
	id := copyID(region, o.ID)
	var exists bool
	if output.From, output.Operator, exists = locate(staging, id); exists {
		return output, nil
	}
	if o.Kind == source.Kind {
		if err := stageCopy(&o, region); err != nil {
			return output, err
		}
	}
	if o.ID = id; o.Label != "" {
		o.Label = "previous " + o.Label
	}
	if len(o.Upstream) == 1 && o.Upstream[0].Operator >= 0 { // chained
		up, err := copyQuery(staging, region, original, jobgraph.Edge{From: from.ID, Operator: o.Upstream[0].Operator})
		if err != nil {
			return output, err
		}
		stage := &staging.Stages[up.From]
		o.Upstream = []jobgraph.Port{{Operator: up.Operator, Output: o.Upstream[0].Output}}
		stage.Operators = append(stage.Operators, o)
		output.From, output.Operator = up.From, len(stage.Operators)-1
		return output, nil
	}
	if stage := stageOfLog(staging, &o); stage != nil {
		stage.Operators = append(stage.Operators, o)
		output.From, output.Operator = stage.ID, len(stage.Operators)-1
		return output, nil
	}
	var edges []jobgraph.Edge
	inputs := o.Upstream // the stage of a commit group also has inputs for its other operators
	o.Upstream = nil
	for i, up := range inputs {
		o.Upstream = append(o.Upstream, jobgraph.Port{Operator: -1, Output: i})
		for _, e := range original.Edges {
			if e.To != from.ID || e.Input != up.Output {
				continue
			}
			copied, err := copyQuery(staging, region, original, e)
			if err != nil {
				return output, err
			}
			copied.Input = i
			edges = append(edges, copied)
		}
	}
	output.From, output.Operator = addStage(staging, min(from.Parallelism, regionWidth(staging, region)), o), 0
	for _, e := range edges {
		e.To = output.From
		staging.Edges = append(staging.Edges, e)
	}
	return output, nil
}

// stageCopy turns a source of the original pipeline into a copy that reads the same input through another connection.
func stageCopy(o *jobgraph.Operator, region int) error {
	if err := stageSource(o, o.ID); err != nil {
		return err
	}
	return physical.Edit(o, func(c *source.Config) error {
		if c.SharedLog != "" {
			c.SharedLog = copyID(region, c.SharedLog)
		}
		return nil
	})
}

// stageOfLog returns the stage of the sources that share their log with an operator, or nil.
func stageOfLog(g *jobgraph.Graph, o *jobgraph.Operator) *jobgraph.Stage {
	if c := physical.As[source.Config](o); c != nil && c.SharedLog != "" {
		for i := range g.Stages {
			if first := &g.Stages[i].Operators[0]; first.Kind == source.Kind && source.SharedLogOf(first.Config) == c.SharedLog {
				return &g.Stages[i]
			}
		}
	}
	return nil
}

func regionWidth(g *jobgraph.Graph, region int) int { return catalog.Widths(g)[region] }

// copiedSources returns a graph with the copies that a backfill may have made of the original's sources.
func copiedSources(original *jobgraph.Graph, regions int) *jobgraph.Graph {
	g := &jobgraph.Graph{}
	for _, o := range original.Operators() {
		for region := range regions {
			if copied := *o; o.Kind == source.Kind && stageCopy(&copied, region) == nil {
				copied.ID = copyID(region, o.ID)
				addStage(g, 1, copied)
			}
		}
	}
	return g
}

// unshared returns the sources of g that share a log, each with its own connection instead, as earlier releases copied them.
func unshared(g *jobgraph.Graph) *jobgraph.Graph {
	out := &jobgraph.Graph{}
	for o, c := range physical.Nodes[source.Config](g) {
		if own, config := *o, *c; c.SharedLog != "" {
			config.SharedLog = ""
			own.Config = encode(config)
			addStage(out, 1, own)
		}
	}
	return out
}
