package shadow

import (
	"context"
	"encoding/base64"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/timeprecision"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// viewRows passes the current rows of a view to give, which takes ownership of each batch.
type viewRows func(name string, give func(*batch.Batch) error) error

// idle is the watermark of an input without further rows. Ending the input would close windows that production keeps open.
var idle = element.Watermark{Time: element.MinTime, Status: element.Idle}

// viewOf returns the view that a source reads, or an empty string.
func viewOf(o *jobgraph.Operator) (name string) {
	if c := lineage.ConnectorOf(o); c.Kind == viewsource.Name {
		name, _ = c.Options["view"].(string)
	}
	return name
}

// topicFeed returns the name of a topic among the views that a preview passes on. No view has such a name.
func topicFeed(key string) string { return separator + key }

func feedTitle(name string) string {
	if key, isTopic := strings.CutPrefix(name, separator); isTopic {
		return "topic " + path.Base(key)
	}
	return "view " + name
}

// isFed reports whether a source is replaced if the replay has views.
func (r *execution) isFed(o *jobgraph.Operator) bool {
	return viewOf(o) != "" || o.Kind == source.Kind && slices.Contains(r.Topics, pipelines.OwnTopic(o))
}

// mirror is the operator that emits the rows of a view source, or a source whose topic is passed on.
type mirror struct {
	id, view   string
	columns    *schema.Schema
	precisions []timeprecision.Limit
}

// detachMirrors turns the mirrors of the graph into sources, if the replay supplies their rows.
func (p *replay) detachMirrors() (mirrors []mirror) {
	if p.views == nil {
		return nil
	}
	for _, n := range physical.LoadPlan(p.plan.Graph).Nodes {
		if n.Kind == view.MirrorKind {
			_, o, _ := p.graph.Operator(n.Stored.ID)
			o.Inputs, o.Upstream = nil, nil
			mirrors = append(mirrors, mirror{o.ID, viewOf(n.Producers[0].Node.Stored), n.Output(0).Schema, nil})
		} else if c := physical.As[source.Config](n.Stored); c != nil && viewOf(n.Stored) == "" && p.run.isFed(n.Stored) {
			mirrors = append(mirrors, mirror{n.Stored.ID, topicFeed(pipelines.OwnTopic(n.Stored)), n.Output(0).Schema, c.Precisions})
		}
	}
	return mirrors
}

func (p *replay) feedViews(mirrors []mirror) error {
	for _, m := range mirrors {
		if err := p.views(m.view, func(b *batch.Batch) error { return p.feedView(m, b) }); err != nil {
			return err
		}
		if err := p.direct.Watermark(m.id, idle); err != nil {
			return err
		}
	}
	return nil
}

// feedView emits the columns of a batch that a mirror has.
func (p *replay) feedView(m mirror, b *batch.Batch) error {
	defer b.Release()
	out := batch.NewBuilder(m.columns)
	for n := range m.columns.Fields {
		f := &m.columns.Fields[n]
		at := b.Schema.Index(f.Name)
		if at < 0 || !view.SameValues(&b.Schema.Fields[at].Type, &f.Type) {
			return obstacleError{fmt.Errorf("%s has no column %s of type %s", feedTitle(m.view), f.Name, f.Type)}
		}
		for i := range b.Len() {
			if !f.Type.Nullable && b.Columns[at].Null(b.Row(i)) {
				return obstacleError{fmt.Errorf("column %s of %s contains NULL, which the table rejects", f.Name, feedTitle(m.view))}
			}
			out.Column(n).AppendFrom(&b.Columns[at], b.Row(i))
		}
	}
	for range b.Len() {
		out.EndChange(p.clock.Load(), batch.Insert)
	}
	times, err := timeprecision.New(m.precisions, m.columns)
	if err != nil {
		return err
	}
	return p.direct.Emit(m.id, 0, times.Truncate(out.Finish("", 0)))
}

// batches passes the folded rows of a view with a format to give, which takes ownership of each batch.
func (o *output) batches(ctx context.Context, give func(*batch.Batch) error) error {
	rows := batch.NewBuilder(o.schema)
	err := o.each(ctx, func(values []string, count int64) error {
		row, err := base64.StdEncoding.DecodeString(values[len(o.columns)])
		for ; err == nil && count > 0; count-- {
			if err = o.format.Read(row, rows.Rows, 0); err != nil {
				break
			}
			if rows.EndRow(batch.NoTime); rows.Full() {
				err = give(rows.Finish("", 0))
			}
		}
		return err
	})
	if err != nil || rows.Len() == 0 {
		return err
	}
	return give(rows.Finish("", 0))
}
