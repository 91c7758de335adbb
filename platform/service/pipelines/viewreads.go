package pipelines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// ViewRead is the dependency of a source on a materialized view.
type ViewRead struct {
	View     string
	Columns  *schema.Schema // only the columns that the source reads
	Key      []string       // the key that the plan relies on, if any
	Feeds    []string       // the reader's own views that are computed from the source
	Reader   *catalog.Pipeline
	Operator string // the ID of the source
	// Aligned is set if the checkpoints of the reader reflect consistent checkpoints of its input views.
	Aligned bool
}

// ViewReadsOf lists the dependencies of a job graph, without setting their reader.
func ViewReadsOf(g *jobgraph.Graph) ([]ViewRead, error) {
	views, err := ViewsOf(g)
	if err != nil {
		return nil, err
	}
	var out []ViewRead
	for _, o := range g.Operators() {
		c := lineage.ConnectorOf(o)
		if c.Kind != viewsource.Name || len(o.Outputs) == 0 {
			continue
		}
		columns, err := schema.Parse(o.Outputs[0])
		if err == nil {
			columns, err = viewsource.Table(columns)
		}
		if err != nil {
			return nil, fmt.Errorf("read the columns of source %s: %w", o.ID, err)
		}
		name, _ := c.Options["view"].(string)
		key, _ := c.Options["key"].(string)
		read, fed := ViewRead{View: name, Columns: columns, Key: connector.KeyColumns(key, columns)}, downstreamOf(g, o.ID)
		read.Operator, read.Aligned = o.ID, isAlignedViewSource(o)
		for _, v := range views {
			if fed[v.Operator] {
				read.Feeds = append(read.Feeds, v.Name)
			}
		}
		out = append(out, read)
	}
	return out, nil
}

func isAlignedViewSource(o *jobgraph.Operator) bool {
	return lineage.ConnectorOf(o).Kind == viewsource.Name && source.SharedLogOf(o.Config) != ""
}

func downstreamOf(g *jobgraph.Graph, id string) map[string]bool {
	consumers := map[string][]string{}
	for _, o := range Operators(g) {
		for _, in := range o.GetInputs() {
			consumers[in.GetOperator()] = append(consumers[in.GetOperator()], o.GetOperator())
		}
	}
	return reachable(consumers, id)
}

// reachable returns the nodes to which at least one edge leads from a node, directly or indirectly.
func reachable(edges map[string][]string, from string) map[string]bool {
	found := map[string]bool{}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		for _, next := range edges[queue[0]] {
			if !found[next] {
				found[next], queue = true, append(queue, next)
			}
		}
	}
	return found
}

// DependentViews returns the views that are computed from a view, directly or indirectly.
func DependentViews(reads []ViewRead, name string) map[string]bool {
	edges := map[string][]string{}
	for _, r := range reads {
		edges[r.View] = append(edges[r.View], r.Feeds...)
	}
	return reachable(edges, name)
}

// ViewReads lists the dependencies of a namespace's pipelines, including those of backfills in progress.
func (s *Service) ViewReads(ctx context.Context, state *catalog.State, namespace string) ([]ViewRead, error) {
	var out []ViewRead
	for p := range state.Pipelines(namespace) {
		if p.Succeeded {
			continue
		}
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return nil, fmt.Errorf("cannot read the dependencies of pipeline %s: %w", p.Name, err)
		}
		for _, r := range u.ViewReads {
			r.Reader = p
			out = append(out, r)
		}
	}
	return out, nil
}

// BrokenBy describes how replacing the views of a pipeline breaks the dependency. The result is empty if the dependency is
// still satisfied, or was not satisfied before.
func (r *ViewRead) BrokenBy(before, after []View) string {
	named := func(v View) bool { return v.Name == r.View }
	was, is := slices.IndexFunc(before, named), slices.IndexFunc(after, named)
	switch {
	case was < 0 || r.Misfit(&before[was]) != "":
		return ""
	case is < 0:
		return "view " + r.View + " is removed"
	}
	return r.mismatch(&before[was], &after[is])
}

func (r *ViewRead) mismatch(old, v *View) string {
	for _, f := range r.Columns.Fields {
		i, at := slices.IndexFunc(v.Columns, func(c view.Column) bool { return c.Name == f.Name }), v.Input.Index(f.Name)
		if i < 0 || at < 0 {
			return fmt.Sprintf("column %s of view %s is removed", f.Name, v.Name)
		}
		stored := v.Input.Fields[at].Type
		if !view.SameValues(&stored, &f.Type) {
			return fmt.Sprintf("column %s of view %s changes its type to %s", f.Name, v.Name, v.Columns[i].Type.Plain())
		}
		if stored.Nullable && !f.Type.Nullable && !old.Input.Fields[old.Input.Index(f.Name)].Type.Nullable {
			return fmt.Sprintf("column %s of view %s becomes nullable", f.Name, v.Name)
		}
	}
	if len(r.Key) > 0 && (v.Counted || !slices.Equal(r.Key, v.Key)) {
		return fmt.Sprintf("the key of view %s is no longer (%s)", v.Name, strings.Join(r.Key, ", "))
	}
	return ""
}

// Misfit describes how the declared table differs from its view. The result is empty if the source can read the view.
func (r *ViewRead) Misfit(v *View) string {
	for _, f := range r.Columns.Fields {
		i, at := slices.IndexFunc(v.Columns, func(c view.Column) bool { return c.Name == f.Name }), v.Input.Index(f.Name)
		if i < 0 || at < 0 {
			return fmt.Sprintf("column %s not found in view %s", f.Name, v.Name)
		}
		if !view.SameValues(&v.Input.Fields[at].Type, &f.Type) {
			return fmt.Sprintf("column %s of view %s has type %s, but the table declares another type", f.Name, v.Name, v.Columns[i].Type.Plain())
		}
	}
	switch {
	case len(r.Key) > 0 && v.Counted:
		return fmt.Sprintf("view %s has no unique key, but the table declares a primary key", v.Name)
	case len(r.Key) > 0 && !slices.Equal(r.Key, v.Key):
		return fmt.Sprintf("view %s has the key (%s), but the table's primary key is (%s)", v.Name, strings.Join(v.Key, ", "), strings.Join(r.Key, ", "))
	}
	return ""
}
