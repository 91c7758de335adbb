package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// createIndex records an index. The planner validates its columns, because they depend on how the view is stored.
func (r *reader) createIndex(s *syntax.CreateIndex) *syntax.Error {
	f, on := r.script.File, s.View[len(s.View)-1]
	exists := slices.ContainsFunc(f.Indexes, func(x pipelinespec.Index) bool { return x.Name.Value == s.Name.Text })
	switch v := r.views[on.Text]; {
	case v == nil || !v.Materialized:
		return refuse(on, "put CREATE INDEX after CREATE MATERIALIZED VIEW", "%s is not a materialized view of this script", on.Text)
	case !pipelinespec.ValidName(s.Name.Text):
		return refuse(s.Name, "use letters, digits, _ and -, starting with a letter", "invalid index name %q", s.Name.Text)
	case r.options.asks, exists && s.IfMissing:
		return nil
	case exists:
		return refuse(s.Name, "choose a different name", "index %s already exists", s.Name.Text)
	}
	x := pipelinespec.Index{Name: pipelinespec.Text{Value: s.Name.Text, Pos: r.pos(s.Name.Span)}, View: on.Text}
	var natives map[string]string
	if at := slices.IndexFunc(r.outputs, func(o output) bool { return o.view == on.Text }); at >= 0 { // unless the view is invalid
		natives = r.outputs[at].nativeTypes
	}
	for _, c := range s.Columns {
		r.meter.Step(1)
		collation, _ := LiteralCollation(natives[c.Name.Text])
		x.Columns = append(x.Columns, pipelinespec.IndexColumn{Name: pipelinespec.Text{Value: c.Name.Text, Pos: r.pos(c.Name.Span)}, Descending: c.Descending, Collation: collation})
	}
	f.Indexes = append(f.Indexes, x)
	return nil
}
