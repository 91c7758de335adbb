package sqlfile

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

// maintainedQuery binds a query whose result can be updated, so that rows enter and leave it as time passes its conditions
// on the current time. If that is not possible, the conditions can only be evaluated once per row, as in Flink.
func (r *reader) maintainedQuery(q *syntax.Query) (*query.Relation, *syntax.Error) {
	rows, obstacle, err := r.bindMaintained(q)
	if err == nil && obstacle != nil {
		r.rejectInexact(q, "a condition on the current time is evaluated only when a row arrives, so rows do not leave the result as they age: "+obstacle.reason, obstacle.hint)
	}
	return rows, err
}

// viewQuery is like maintainedQuery for a materialized view, which must not contain an outdated current time.
func (r *reader) viewQuery(q *syntax.Query) (*query.Relation, *syntax.Error) {
	rows, obstacle, err := r.bindMaintained(q)
	if err != nil || !r.maintainsResults() || query.FrozenClock(rows) == "" && obstacle == nil {
		return rows, err
	}
	function := query.FrozenClock(r.optimizer().Optimize(rows)) // without unused columns
	if function == "" {
		return r.maintainedQuery(q)
	}
	obstacle = cmp.Or(obstacle, &clockObstacle{"its value is used outside a supported condition", "use it in the query that reads the view"})
	return nil, refuse(q, obstacle.hint+"; for the time at which a row arrived, use PROCTIME()",
		"the materialized view cannot keep the current time (%s) up to date: %s", function, obstacle.reason)
}

// declaredQuery validates a query whose destination is not known yet, and which may be valid only with temporal filters. inner
// is set if other queries will contain it.
func (r *reader) declaredQuery(q *syntax.Query, inner bool) (*query.Relation, *syntax.Error) {
	b := r.binder()
	b.Options.Inner = inner
	rows, err := b.Query(q)
	if err == nil || !r.maintainsResults() {
		return rows, err
	}
	b = r.binder()
	b.Options.Inner, b.Options.Maintained = inner, true
	if rows, _ = b.Query(q); b.ClockFilters.InJoin {
		rows = r.bindWithMarks(q, inner)
	}
	if rows == nil {
		return nil, err
	}
	return rows, nil
}

// clockObstacle is a reason why a condition on the current time is not a temporal filter.
type clockObstacle struct{ reason, hint string }

func (r *reader) maintainsResults() bool {
	return !r.options.once
}

func (r *reader) bindMaintained(q *syntax.Query) (*query.Relation, *clockObstacle, *syntax.Error) {
	b := r.binder()
	b.Options.Maintained = r.maintainsResults()
	rows, err := b.Query(q)
	frozen := b.Options.Maintained && err == nil && r.freezesCondition(b, rows)
	if policy := r.sharing.Marks(rows); frozen && policy != query.MarksNever || b.Options.Maintained && policy == query.MarksAlways || b.ClockFilters.InJoin {
		if marked := r.bindWithMarks(q, false); marked != nil {
			return marked, nil, nil
		}
	}
	var obstacle *clockObstacle
	switch {
	case !b.Options.Maintained:
	case err != nil && b.ClockFilters.Maintained > 0: // a later operation may require append-only rows
		obstacle = &clockObstacle{"with retractions, " + err.Message, "move the condition to an outer query"}
		rows, err = r.query(q)
	case frozen || b.ClockFilters.Unsupported > 0:
		obstacle = &clockObstacle{"this form of condition is not supported as a temporal filter",
			"compare the column directly with the current time, as in ts > NOW() - INTERVAL '1' HOUR; put this condition in the WHERE clause of the query that " +
				"has the column's table in its FROM clause"}
	}
	return rows, obstacle, err
}

// freezesCondition reports whether a bound query evaluates a condition on the current time only when a row arrives.
func (r *reader) freezesCondition(b *query.Binder, rows *query.Relation) bool {
	return b.ClockFilters.Unsupported > 0 || query.HasFrozenCondition(rows) && query.HasFrozenCondition(r.optimizer().Optimize(rows)) // without unused columns
}

// bindWithMarks binds a query with query.Options.MarksSubqueries. It returns nil unless that maintains all conditions.
func (r *reader) bindWithMarks(q *syntax.Query, inner bool) *query.Relation {
	b := r.binder()
	b.Options.Inner, b.Options.Maintained, b.Options.MarksSubqueries = inner, true, true
	rows, err := b.Query(q)
	if err != nil || r.freezesCondition(b, rows) || query.MarksDisturbOrder(rows) {
		return nil
	}
	return rows
}

// withoutReplacedRows applies query.LatestUnexpired and query.LatestBeforeMarks to the rows of a keyed sink.
func (r *reader) withoutReplacedRows(at syntax.Node, t *table, rows *query.Relation) *query.Relation {
	key := slices.DeleteFunc(rows.Visible(), func(c query.Column) bool { return !slices.Contains(t.Key, c.Name) })
	if len(key) == 0 || len(key) < len(t.Key) {
		return rows
	}
	rows = query.LatestUnexpired(rows, query.IDs(key))
	rows, ok := query.LatestBeforeMarks(rows, query.IDs(key))
	if query.HasTemporalFilter(rows) {
		rows = query.RejectBeforeLatest(rows)
	}
	if !ok {
		r.rejectInexact(at, "a row is written again when its condition on the current time changes, and then overwrites any newer row with the same key in table "+t.Name,
			"if keys can repeat, compute the key and apply all filters in a subquery, and add the column with the condition in the outer query")
	}
	return rows
}

// acceptsUpdates reports whether the table is a keyed sink or a changelog sink.
func (t *table) acceptsUpdates() bool {
	if t.connector == nil || t.connector.Sink == nil {
		return false
	}
	traits, err := t.sinkTraits()
	return err == nil && (slices.Contains(traits.Takes, connector.Retract) || len(t.Key) > 0 && slices.Contains(traits.Takes, connector.Upsert))
}

func (l *lowering) temporalFilter(r *query.Relation, op *query.TemporalFilter) *place {
	in := l.relation(op.In)
	marks := r.Columns[len(r.Columns)-len(op.Marks):]
	out := in.with(marks)
	c := temporalfilter.Config{Condition: in.rename(op.Condition)}
	c.OutlastsInput = op.In.Bounded && (l.unbounded || l.hasViews) && !slices.Contains(l.awaitedFilters, op)
	for i, condition := range op.Marks {
		c.Marks = append(c.Marks, temporalfilter.Mark{Condition: in.rename(condition), As: out.names[marks[i].ID]})
	}
	out.from = l.add(temporalfilter.Kind, c, []string{in.from}, in.all(op.Keys), 0)
	// The filter is partitioned by time, so several tasks would reorder the rows of any other key.
	l.keepOrder(op, out.from)
	return out
}
