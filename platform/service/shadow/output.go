package shadow

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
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
	// rows counts the insertions minus the retractions of each row. With upserts, it contains the last row of each key,
	// or only the key with a count of -1 if the key was deleted.
	rows map[string]int
	last map[string]string // rows by key, with upserts
}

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
func outputsOf(g *jobgraph.Graph) map[string]*output {
	outputs, traced := map[string]*output{}, lineage.New(g, lineage.OfState)
	for _, o := range g.Operators() {
		name := outputName(o)
		if name == "" {
			continue
		}
		out := &output{rows: map[string]int{}, last: map[string]string{}}
		if outputs[name] = out; name == deadLetters {
			out.columns, out.key = []string{"key", "reason", "value"}, []string{"key"}
			continue
		}
		rows := schema.MustParse(o.Inputs[0]) // the graph is valid
		out.columns, out.destination = rows.Names(), lineage.Fingerprint(lineage.ConnectorOf(o))
		out.key, out.upsert = declaredKey(o, rows)
		for _, upstream := range traced.Upstream(o.ID)[1:] {
			if len(out.key) == 0 && len(upstream.Key) > 0 && containsAll(out.columns, upstream.Key[0]) {
				out.key = upstream.Key[0]
			}
		}
	}
	return outputs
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

// add records a change, and returns by how many bytes the output has grown.
func (o *output) add(key, row string, count int) (grown int64) {
	if previous, ok := o.last[key]; ok {
		delete(o.rows, previous)
		grown -= int64(len(previous) + entryOverhead)
	} else if o.upsert {
		grown += int64(len(key) + entryOverhead)
	}
	if o.upsert {
		o.last[key] = row
	}
	before := o.rows[row]
	switch o.rows[row] = before + count; {
	case before == 0:
		grown += int64(len(row) + entryOverhead)
	case before+count == 0:
		delete(o.rows, row)
		grown -= int64(len(row) + entryOverhead)
	}
	return grown
}

// collector replaces a sink or a view.
type collector struct {
	operator.Stateless
	replay  *replay
	output  *output // nil if the rows are not compared
	encoder *jsonformat.Encoder
	columns []int // of the input, by column of the output
	inKey   []bool
}

// Open implements operator.Operator.
func (c *collector) Open(ctx *operator.Context) error {
	_, o, _ := c.replay.plan.Graph.Operator(ctx.Operator)
	if c.output = c.replay.outputs[outputName(o)]; c.output == nil {
		return nil
	}
	c.encoder = jsonformat.NewEncoder(ctx.Inputs[0]).KeepNonFinite()
	for _, name := range c.output.columns {
		c.columns, c.inKey = append(c.columns, ctx.Inputs[0].Index(name)), append(c.inKey, slices.Contains(c.output.key, name))
	}
	return nil
}

// Process implements operator.Operator.
func (c *collector) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if c.output == nil || c.replay.muted {
		return nil
	}
	var key, row []byte
	var grown int64
	for i := range b.Len() {
		key, row = key[:0], row[:0]
		count := 1
		if batch.TakesBack(b.Kind(b.Row(i))) {
			count = -1
		}
		for n, column := range c.columns {
			start := len(row)
			if count > 0 || !c.output.upsert || c.inKey[n] {
				row = c.appendValue(row, b, column, b.Row(i))
			}
			if row = append(row, separator...); c.inKey[n] && c.output.upsert {
				key = append(key, row[start:]...)
			}
		}
		grown += c.output.add(string(key), string(row), count)
	}
	if grown < 0 {
		c.replay.run.memory.Release(-grown)
		return nil
	}
	return c.replay.run.memory.Reserve(grown)
}

// appendValue appends a value as JSON. Bytes that are valid UTF-8 are written as a string, so that users can read them.
func (c *collector) appendValue(dst []byte, b *batch.Batch, column, row int) []byte {
	if v := &b.Columns[column]; v.Type.Kind == schema.Binary && !v.Null(row) && utf8.Valid(v.BytesAt(row)) {
		return jsonformat.AppendString(dst, v.BytesAt(row))
	}
	return c.encoder.AppendValue(dst, b.Columns, column, row)
}

// Watermark implements operator.Operator.
func (*collector) Watermark(int, element.Watermark) error { return nil }

func valuesOf(row string) []string { return strings.Split(row, separator) }
