package shadow

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/spool"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	deadLetters = "dead letters"
	// separator ends each value of a row. JSON never contains it.
	separator = "\x00"
	// entryOverhead estimates the memory of a map entry without its contents.
	entryOverhead = 64
)

// output is the net effect of a replay on a sink, on a view or on the dead letters. The order of rows, and updates that
// cancel out, are not part of it.
type output struct {
	columns []string
	key     []string // by which users would look for a row; can be empty
	upsert  bool     // a row replaces the one with the same key
	// destination identifies the connector and options of a sink.
	destination string
	view        string // the name of a view
	// feed is the name under which later steps of a preview read the rows: that of a view, or the topicFeed of a topic.
	feed   string
	schema *schema.Schema

	// whole is set if the output contains all rows of its result, including those from before the fork. stored is set if the
	// earlier rows come from a savepoint instead of a replay.
	whole, stored bool
	// format is set if another pipeline of a preview reads the feed. Each row then ends with its packed form, in base64.
	format *packed.Format

	// changes receives the rows during the replay, and fold moves their net effect to rows.
	changes *spool.Spool
	// rows counts the insertions minus the retractions of each row, in a file. With upserts, it contains the last row of
	// each key, or only the key with a count of -1 if the key was deleted. It is nil in an output that was never opened.
	rows *spill.Buffer
}

// outputs contains the outputs of a version by name.
type outputs map[string]*output

func (all outputs) fold() error {
	for _, o := range all {
		if err := o.fold(); err != nil {
			return err
		}
	}
	return nil
}

// close deletes the rows.
func (all outputs) close() {
	for _, o := range all {
		o.close()
	}
}

var countedRowSchema = schema.MustParse("row:binary,count:int64")

// outputName returns the name under which an operator's input is compared, or an empty string.
func outputName(o *jobgraph.Operator) string {
	switch {
	case o.ID == planner.CommittedID: // a subset of the replies
		return ""
	case o.Kind == sink.Kind && planner.IsDeadLetters(o.ID):
		return deadLetters
	}
	return deploy.ResultName(o)
}

// outputsOf returns the empty outputs of a graph, by name.
func outputsOf(g *jobgraph.Graph) outputs {
	all, traced := outputs{}, lineage.New(g, lineage.OfState)
	for _, o := range g.Operators() {
		name := outputName(o)
		if name == "" {
			continue
		}
		out := &output{}
		if all[name] = out; name == deadLetters {
			out.columns, out.key = []string{"key", "reason", "value"}, []string{"key"}
			continue
		}
		rows := schema.MustParse(o.Inputs[0]) // the graph is valid
		out.columns, out.destination = rows.Names(), lineage.Fingerprint(lineage.ConnectorOf(o))
		out.key, out.upsert = declaredKey(o, rows)
		if c := physical.As[view.Config](o); c != nil {
			out.view, out.feed, out.schema = c.Name, c.Name, rows
		} else if topic := pipelines.OwnTopic(o); topic != "" {
			out.feed, out.schema = topicFeed(topic), rows
		}
		for _, upstream := range traced.Upstream(o.ID)[1:] {
			if len(out.key) == 0 && len(upstream.Key) > 0 && containsAll(out.columns, upstream.Key[0]) {
				out.key = upstream.Key[0]
			}
		}
	}
	return all
}

func declaredKey(o *jobgraph.Operator, rows *schema.Schema) (key []string, upsert bool) {
	v, s := physical.As[view.Config](o), physical.As[sink.Config](o)
	switch {
	case o.ID == planner.RepliesID:
		return []string{"caller_type", "caller_id"}, false
	case v != nil && !v.Counted:
		return o.Key[0], !v.Unordered // only ordered changes replace each other
	case s == nil:
		return nil, false
	case len(s.Key) > 0:
		return s.Key, s.Mode == connector.Upsert
	}
	option, _ := lineage.ConnectorOf(o).Options["key"].(string)
	if key = connector.KeyColumns(option, rows); !containsAll(rows.Names(), key) {
		return nil, false
	}
	return key, s.Mode == connector.Upsert && len(key) > 0
}

func containsAll(columns, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(columns, name) })
}

// openOutputs prepares the outputs of a graph for a replay. The caller must close them.
func (r *execution) openOutputs(g *jobgraph.Graph) outputs {
	all := outputsOf(g)
	for name, o := range all {
		r.open(name, o)
	}
	return all
}

func (r *execution) open(name string, o *output) {
	o.open(r.SpillContext())
	if o.whole = r.Plan.Backfill && (o.view != "" || slices.Contains(r.Plan.Rewritten, name)); r.readViews[o.feed] {
		o.format = packed.New(o.schema)
	}
}

// open prepares the output for a replay. The caller must close it.
func (o *output) open(ctx *operator.Context) {
	o.changes, o.rows = spool.New(ctx), spill.NewBuffer(ctx, countedRowSchema)
}

func (o *output) close() {
	o.changes.Close()
	o.rows.Close()
}

// add records a change. The key is used only with upserts.
func (o *output) add(key, row []byte, count int64) error {
	if o.upsert {
		return o.changes.Add(spool.Change{Key: key, Row: row, Effect: spool.Replaces, Count: count})
	}
	return o.changes.Add(spool.Change{Key: row, Count: count}) // the row is its own key, so that all groups are small
}

// fold computes the rows after the last change. They are written to a file, to leave the memory to the next replay.
func (o *output) fold() error {
	if err := o.rows.Spill(); err != nil {
		return err
	}
	counted := frame.NewBuilder(countedRowSchema)
	err := o.changes.Each(func(g *spool.Group) error {
		for row, count := range g.Rows[spool.Expected].All {
			if !o.upsert {
				row = g.Key
			} else if o.whole && count < 0 { // a deleted key equals a key that never had a row
				continue
			}
			counted.Reset()
			counted.Column(0).AppendBytes([]byte(row))
			counted.Column(1).AppendInt64(count)
			if err := o.rows.Append(counted.Columns(), []int32{0}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return o.rows.Flush()
}

// each visits the values and the count of each folded row, until ctx is canceled.
func (o *output) each(ctx context.Context, visit func(values []string, count int64) error) error {
	for block := 0; o.rows != nil && block < o.rows.Blocks(); block++ {
		if err := o.rows.Visit(block, func(b *batch.Batch) error {
			for i := range b.Len() {
				if err := visit(strings.Split(string(b.Columns[0].BytesAt(i)), separator), b.Columns[1].IntAt(i)); err != nil {
					return err
				}
			}
			return context.Cause(ctx)
		}); err != nil {
			return err
		}
	}
	return nil
}
