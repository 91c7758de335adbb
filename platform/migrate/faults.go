package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// FaultError is the reason why a job graph must not run.
type FaultError struct{ Causes []string }

const faultPrefix = "an earlier release has planned this pipeline with wrong results: "

func (e *FaultError) Error() string { return faultPrefix + strings.Join(e.Causes, "; ") }

// FaultHint returns the steps that continue a pipeline with a *FaultError.
func FaultHint(pipeline string) string {
	return "if the pipeline has only views and its whole input, it is recomputed automatically; otherwise, save its script with weir pipeline status " +
		pipeline + " --file > FILE.sql, and run weir pipeline apply FILE.sql --backfill; if the input has expired, use --allow-dropped-state " +
		"instead of --backfill, which keeps the unaffected state"
}

// IsFault reports whether a stored failure is that of a *FaultError.
func IsFault(e *catalog.JobError) bool { return strings.Contains(e.Text, faultPrefix) }

// Unwrap makes the job fail instead of restarting.
func (e *FaultError) Unwrap() error { return connector.ErrPermanent }

// Faults returns a *FaultError if an operator of a graph has a known wrong result.
func Faults(g *jobgraph.Graph) error {
	var causes []string
	for _, o := range g.Operators() {
		switch {
		case o.Fault == nil:
		case o.Kind == source.Kind: // a fault of the script
			causes = append(causes, o.Fault.Cause)
		default:
			causes = append(causes, fmt.Sprintf("in %s, %s", physical.Title(o), o.Fault.Cause))
		}
	}
	if causes == nil {
		return nil
	}
	return &FaultError{slices.Compact(causes)}
}

// operator is a node with the readers of all nodes of its plan.
type operator struct {
	*physical.Node
	readers map[*physical.Node][]*physical.Node
}

func readersOf(plan *physical.Plan) map[*physical.Node][]*physical.Node {
	readers := map[*physical.Node][]*physical.Node{}
	for _, n := range plan.Nodes {
		for _, from := range n.Producers {
			if from.Output == 0 {
				readers[from.Node] = append(readers[from.Node], n)
			}
		}
	}
	return readers
}

func markFaults(plan *physical.Plan, version planVersion) {
	readers := readersOf(plan)
	for _, n := range plan.Nodes {
		for _, f := range knownFaults {
			if n.Stored.Fault == nil && version < f.fixedIn && f.affects(operator{n, readers}) {
				n.Stored.Fault = &f.Fault
			}
		}
	}
}

// reaches reports whether a node that matches can be reached from start, which itself does not count.
func reaches(start *physical.Node, next func(*physical.Node) []*physical.Node, matches func(*physical.Node) bool) bool {
	seen := map[*physical.Node]bool{}
	for queue := slices.Clone(next(start)); len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; !seen[n] {
			if seen[n] = true; matches(n) {
				return true
			}
			queue = append(queue, next(n)...)
		}
	}
	return false
}

func producers(n *physical.Node) (nodes []*physical.Node) {
	for _, from := range n.Producers {
		nodes = append(nodes, from.Node)
	}
	return nodes
}

func follows(n *physical.Node, matches func(*physical.Node) bool) bool {
	return reaches(n, producers, matches)
}

func (o operator) precedes(matches func(*physical.Node) bool) bool {
	return reaches(o.Node, func(n *physical.Node) []*physical.Node { return o.readers[n] }, matches)
}

func ofKind(kinds ...string) func(*physical.Node) bool {
	return func(n *physical.Node) bool { return slices.Contains(kinds, n.Kind) }
}

// retractsByValue reports whether the values of the operator's retractions matter. They do not if its rows are only projected
// and then replaced by key.
func (o operator) retractsByValue() bool {
	return o.Output(0).Changelog && o.precedes(func(n *physical.Node) bool {
		switch c := n.Config.(type) {
		case calc.Config:
			return c.Where != nil
		case view.Config:
			return c.Counted || c.Unordered
		case sink.Config:
			return c.Mode != connector.Upsert
		}
		return true
	})
}
