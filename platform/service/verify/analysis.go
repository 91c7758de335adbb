package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Target is a view or a sink, with the conditions under which it can be recomputed.
type Target struct {
	Operator string
	// Doubt is why a correct result can differ from the recomputed one, or empty.
	Doubt string
	// Ordered is set if the result depends on the order of its input, which therefore is not folded.
	Ordered bool
	// Timed is set if the end of the input would add rows to the result, such as those of open windows.
	Timed bool
	// Rounded is set if the result contains floating-point aggregates.
	Rounded bool
	// Marks are left by the checkpoint in the database of a sink.
	Marks map[string]uint64
}

func dependsOn(cause string) string { return "the result depends on " + cause }

func (t *Target) doubt(reason string) { t.Doubt = cmp.Or(t.Doubt, reason) }

// upstream returns a node and the nodes from which it is recomputed, producers first.
func upstream(n *physical.Node) (nodes []*physical.Node) {
	seen := map[*physical.Node]bool{}
	var visit func(*physical.Node)
	visit = func(n *physical.Node) {
		if seen[n] {
			return
		}
		if seen[n] = true; !isCheckpointedTable(n) {
			for _, from := range n.Producers {
				visit(from.Node)
			}
		}
		nodes = append(nodes, n)
	}
	visit(n)
	return nodes
}

// forwardedSource returns the source whose rows reach a node through projections and filters alone, or nil.
func forwardedSource(n *physical.Node) *physical.Node {
	for len(n.Producers) == 1 {
		if n = n.Producers[0].Node; n.Kind == source.Kind {
			return n
		}
		if kind := registry.Of(n.Kind).Lineage; kind != registry.Projected && kind != registry.Unchanged {
			break
		}
	}
	return nil
}

// isCheckpointedTable reports whether a node stores the current rows of a source whose history cannot be read again.
func isCheckpointedTable(n *physical.Node) bool {
	from := forwardedSource(n)
	return from != nil && registry.FactsOf(n.Stored).StoresTable && (sourcebound.IsCDC(from.Stored) || mayBeCompacted(from))
}

// mayBeCompacted reports whether an external log can have dropped a row of the checkpoint in favor of a later version.
func mayBeCompacted(n *physical.Node) bool {
	c := lineage.ConnectorOf(n.Stored)
	return n.Output(source.Rows).Changelog && c.Kind != connectors.Topic && c.SourceCapabilities().DetectsLoss
}

// analyze returns an error if a result cannot be recomputed.
func (r *run) analyze(ctx context.Context, result *physical.Node) (*Target, error) {
	t := &Target{Operator: result.Stored.ID}
	if r.plan.Graph.EditedState {
		return nil, errors.New("the pipeline's state was changed with weir savepoint edit")
	}
	if result.Stored.Incomplete {
		t.doubt("the result was added or changed without a backfill")
	}
	rounded := map[*physical.Node]bool{}
	for _, n := range upstream(result) {
		if err := t.addSource(n); err != nil {
			return nil, err
		}
		if rounded[n] = slices.ContainsFunc(n.Producers, func(p physical.Port) bool { return rounded[p.Node] }); rounded[n] && n != result && !registry.PreservesRounding(n.Stored) {
			t.doubt(dependsOn(registry.Rounding))
		}
		for _, cause := range r.causes(n) {
			switch cause {
			case registry.Rounding:
				rounded[n], t.Rounded = true, true
			case registry.LateRows:
				t.Timed = true
				t.doubt(dependsOn(cause))
			case registry.ArrivalOrder, registry.LastRowOfKey:
				if registry.TieColumns(n.Stored) == nil { // otherwise the recomputation looks for ties
					t.Ordered = true
					t.doubt(dependsOn(cause))
				}
			default:
				return nil, errors.New(dependsOn(cause))
			}
		}
		if final := registry.Of(n.Kind).Final; final != nil && final(n.Stored.Config, len(n.Producers)-1) {
			if t.Timed = true; r.pipeline.Job.State != catalog.JobFinished {
				t.doubt(dependsOn("whether its input had ended at the checkpoint"))
			}
		}
	}
	if c := physical.As[sink.Config](result.Stored); c != nil {
		return t, r.addSink(ctx, t, result, c)
	}
	return t, nil
}

// causes names what the output of a node depends on, other than its input.
func (r *run) causes(n *physical.Node) []string {
	causes := r.Pipelines.Dependencies(r.pipeline, n.Stored)
	if registry.FactsOf(n.Stored).FollowsClock {
		causes = append(causes, registry.ProcessingTime)
	}
	// The aggregations and joins of pipeline files can append their intermediate results, and do not declare rounding.
	if len(n.State) > 0 && (n.Stored.Declared != nil || registry.Of(n.Kind).Origin == registry.PipelineFile) {
		if slices.ContainsFunc(n.Output(0).Schema.Fields, isFloat) {
			causes = append(causes, registry.Rounding)
		}
		if !n.Output(0).Changelog {
			causes = append(causes, registry.ArrivalOrder)
		}
	}
	return causes
}

func isFloat(f schema.Field) bool { return tolerances[f.Type.Kind] > 0 }

func (t *Target) addSource(n *physical.Node) error {
	c := physical.As[source.Config](n.Stored)
	switch {
	case c == nil:
		return nil
	case sourcebound.IsCDC(n.Stored):
		return fmt.Errorf("the pipeline forwards the changes of CDC source %s without storing its rows in checkpoints", n.Stored.ID)
	case c.Connector == viewsource.Name:
		return fmt.Errorf("source %s reads a view, whose earlier checkpoints are not retained", n.Stored.ID)
	case len(c.VersionKey) > 0:
		t.doubt(fmt.Sprintf("source %s may have held back an update-before row at the checkpoint", n.Stored.ID))
	case mayBeCompacted(n):
		t.doubt(fmt.Sprintf("compaction may have removed records of source %s", n.Stored.ID))
	}
	if err := sourcebound.Replayable(n.Stored); err != nil {
		return fmt.Errorf("source %s %w", n.Stored.ID, err)
	}
	return nil
}

func (r *run) addSink(ctx context.Context, t *Target, n *physical.Node, c *sink.Config) error {
	switch {
	case !isVerifiable(n):
		return errors.New("the sink does not write to a SQL database")
	case c.Guarantee == connector.AtLeastOnce:
		return errors.New("the sink has at-least-once delivery, so its table does not correspond to a checkpoint")
	case len(sinkKey(n)) == 0 && r.pipeline.Current.Number > 1:
		t.doubt("the sink is append-only, and an earlier revision may have had another query")
	}
	shared, err := r.Pipelines.SharesDestination(ctx, r.pipeline, n.Stored)
	if shared {
		t.doubt("another sink writes to the same table")
	}
	return err
}

func isVerifiable(n *physical.Node) bool {
	return n.Kind == view.Kind || lineage.ConnectorOf(n.Stored).SinkCapabilities().SQLTable
}

// inputOf returns the columns of a view or a sink.
func inputOf(n *physical.Node) *schema.Schema { return schema.MustParse(n.Stored.Inputs[0]) }

// sinkKey returns the upsert key of a sink, or nil.
func sinkKey(n *physical.Node) []string {
	return connector.KeyColumns(lineage.ConnectorOf(n.Stored).Settings().Text("key"), inputOf(n))
}
