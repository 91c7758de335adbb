package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// warnAboutJoins warns if an operation, such as a join, becomes slower or larger without limit, or can be wrong.
func (r *reader) warnAboutJoins(plan *query.Relation, at syntax.Node) {
	if j, ok := plan.Op.(*query.Join); ok {
		if len(j.Keys[0]) == 0 && j.Regular() && !fewRows(j.Left) && !fewRows(j.Right) {
			r.warnOnce(at, joinTitle(j)+" has no equality condition, so it runs as a cross join in a single task",
				"add a condition that compares a column from each side using =")
		}
		if j.Regular() && !r.options.once && isStream(j.Left) && isStream(j.Right) && min(cmp.Or(j.TTL[0], r.options.ttl), cmp.Or(j.TTL[1], r.options.ttl)) <= 0 {
			r.warnOnce(at, joinTitle(j)+" stores every row of its append-only inputs, so its state grows without limit",
				"bound the difference between two time attributes in both directions, or set 'table.exec.state.ttl'")
		}
		for side, in := range []*query.Relation{j.Left, j.Right} {
			if j.Regular() && !r.options.once && isStream(in) && (j.Left.Changes || j.Right.Changes) && cmp.Or(j.TTL[side], r.options.ttl) <= 0 && comparesTime(j, side, in) {
				r.warnOnce(at, joinTitle(j)+" stores every row of "+tableNames(in)+", so its state grows without limit: a time condition bounds a join only if both inputs are append-only",
					"apply temporal filters, aggregations and unions after the time condition, or set 'table.exec.state.ttl'")
			}
		}
	}
}

// comparesTime reports whether the condition of a join reads a timestamp of one of its inputs.
func comparesTime(j *query.Join, side int, in *query.Relation) bool {
	read := slices.Clone(j.Keys[side])
	if j.Condition != nil {
		j.Condition.Columns(func(id string) { read = append(read, id) })
	}
	return slices.ContainsFunc(in.Columns, func(c query.Column) bool { return c.Type.Kind.Instant() && slices.Contains(read, c.ID) })
}

func (r *reader) warnOnce(at syntax.Node, message, hint string) {
	warning := pipelinespec.Problem{Pos: r.pos(at.At()), Message: message, Hint: hint}
	if !slices.Contains(r.script.File.Warnings, warning) {
		r.script.File.Warnings = append(r.script.File.Warnings, warning)
	}
}

func isStream(r *query.Relation) bool { return !r.Changes && !r.Bounded }

// fewRows reports whether the size of a relation is limited regardless of the data.
func fewRows(r *query.Relation) bool {
	switch op := r.Op.(type) {
	case *query.Calc:
		return fewRows(op.In)
	case *query.Values:
		return true
	case *query.Group:
		return !slices.ContainsFunc(op.Keys, func(id string) bool { return r.Find(id).Type.Kind != sqltype.Boolean })
	}
	return r.UniqueOn()
}

func joinTitle(j *query.Join) string {
	return "the join of " + tableNames(j.Left) + " with " + tableNames(j.Right)
}

// tableNames lists the tables that a relation reads.
func tableNames(r *query.Relation) string {
	var names []string
	r.Walk(func(r *query.Relation) {
		if scan, ok := r.Op.(*query.Scan); ok && !slices.Contains(names, scan.Table.Name) {
			names = append(names, scan.Table.Name)
		}
	})
	if len(names) > 1 {
		return "(" + strings.Join(names, ", ") + ")"
	}
	return cmp.Or(strings.Join(names, ""), "VALUES")
}
