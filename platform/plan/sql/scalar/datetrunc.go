package scalar

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const microsPerDay = 24 * 60 * 60 * 1000 * 1000

// dateTrunc binds PostgreSQL's DATE_TRUNC(unit, time) as FLOOR(time TO unit), which workers of every release can evaluate.
func (b *Binder) dateTrunc(e *syntax.Call, args []*expr.Node) (*expr.Node, *syntax.Error) {
	const form = "use a form such as DATE_TRUNC('hour', ts)"
	if len(args) < 2 || len(args) > 3 || args[0].Op != expr.OpConstant || !args[0].Type.Kind.Text() || !args[1].Type.Kind.Temporal() {
		return nil, refuse(e, form, "DATE_TRUNC requires a constant unit and a date or time")
	}
	unit, ok := expr.ParseUnit(args[0].Value.Text)
	if !ok {
		return nil, refuse(e.Args[0], "use 'year', 'quarter', 'month', 'week', 'day', 'hour', 'minute' or 'second'", "invalid unit '%s' for DATE_TRUNC", args[0].Value.Text)
	}
	if len(args) == 3 { // with a time zone
		return b.made(e, expr.PostgresPrefix+"DATE_TRUNC", expr.Text(string(unit)), args[1], args[2])
	}
	if unit == expr.Week {
		return folded(b.startOfISOWeek(e, args[1]))
	}
	return folded(b.made(e, "FLOOR", args[1], expr.Text(string(unit))))
}

// startOfISOWeek returns the Monday of a time's week. The weeks of FLOOR start on Sunday, so the time is shifted by a day.
// The shift uses local time, in which every day has 24 hours.
func (b *Binder) startOfISOWeek(e *syntax.Call, t *expr.Node) (*expr.Node, *syntax.Error) {
	local := t.Type
	if local.Kind == sqltype.TimestampLTZ {
		local.Kind = sqltype.Timestamp
	}
	day := expr.Literal(sqltype.Of(sqltype.Millis), expr.Constant{Int: microsPerDay})
	n, err := expr.Cast(t, local, b.Zone)
	for _, step := range []struct {
		function string
		argument *expr.Node
	}{{"-", day}, {"FLOOR", expr.Text(string(expr.Week))}, {"+", day}} {
		if err == nil {
			n, err = expr.Call(step.function, b.Zone, n, step.argument)
		}
	}
	if err == nil {
		n, err = expr.Cast(n, t.Type, b.Zone)
	}
	if err != nil {
		return nil, refuse(e, "", "DATE_TRUNC: %v", err)
	}
	return n, nil
}
