package sourcebound

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Replayable returns an error if an operator is a source that cannot be read again from its start.
func Replayable(o *jobgraph.Operator) error {
	c := lineage.ConnectorOf(o)
	switch can := c.SourceCapabilities(); {
	case o.Kind != source.Kind:
	case can.Replay == connector.NoReplay:
		return fmt.Errorf("uses the connector %s, which cannot replay earlier records", c.Kind)
	case can.Replay == connector.ReplayCheckpoint && source.SharedLogOf(o.Config) == "":
		return errors.New("reads a view with an older plan, which cannot replay it; apply the unchanged file with --replan first")
	case IsScan(o) && !IsBounded(o):
		return fmt.Errorf("uses the connector %s in streaming mode, in which it cannot replay earlier records", c.Kind)
	case can.CheckReplay != nil:
		return can.CheckReplay(c.Settings())
	}
	return nil
}

// IsScan reports whether a source reads the current contents of an external table, or generates rows.
func IsScan(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	replay := c.SourceCapabilities().Replay
	return replay == connector.ReplayScan || replay == connector.ReplayGenerated && c.Kind != connectors.Values
}

// IsCDC reports whether an operator is a source that starts with a snapshot of a table, and then reads its changes.
func IsCDC(o *jobgraph.Operator) bool {
	return lineage.ConnectorOf(o).SourceCapabilities().Replay == connector.ReplaySnapshot
}

// IsView reports whether an operator is a source that reads a materialized view.
func IsView(o *jobgraph.Operator) bool {
	return lineage.ConnectorOf(o).SourceCapabilities().Replay == connector.ReplayCheckpoint
}

// StartsWithSnapshot reports whether an operator is a source whose replay returns the current rows instead of earlier ones.
func StartsWithSnapshot(o *jobgraph.Operator) bool { return IsCDC(o) || IsView(o) }

// IsBounded reports whether an operator is a source that ends by itself.
func IsBounded(o *jobgraph.Operator) bool {
	c := physical.As[source.Config](o)
	if c == nil {
		return false
	}
	kind, err := connectors.Source(c.Connector)
	if err != nil {
		return false
	}
	values, err := kind.Spec.Read(c.Options)
	if err != nil {
		return false
	}
	columns, err := schema.Parse(o.Outputs[source.Rows])
	if err != nil {
		return false
	}
	traits, err := kind.About(values, columns)
	return err == nil && traits.Bounded
}

// historyTimeout bounds the check of one source.
const historyTimeout = 30 * time.Second

// CheckHistory returns a *connector.HistoryError if a source can no longer deliver what another one has read. A process
// that does not connect to external systems leaves that to the workers.
func CheckHistory(ctx context.Context, s *pipelines.Service, caller connector.Caller, o *jobgraph.Operator, read source.Progress) error {
	c, invalid := physical.Load[source.Config](o)
	columns, err := schema.Parse(o.Outputs[source.Rows])
	if err = errors.Join(err, invalid); err != nil {
		return err
	}
	retains := connectors.SourceCapabilities(c.Connector).Replay == connector.ReplayLog
	if !retains || len(read.Splits) == 0 || s.Options.OpenSource == nil || !s.Options.Connects && c.Connector != connectors.Topic {
		return nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, caller), historyTimeout)
	defer cancel()
	opened, err := s.Options.OpenSource(ctx, c.Connector, c.Options, columns)
	if err != nil {
		return err
	}
	defer func() { _ = opened.Close() }() // nothing was written
	return source.CheckHistory(ctx, opened, read.Splits)
}
