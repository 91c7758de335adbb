package sqlfile

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/rules"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
)

// optimizer returns the optimizer for the current settings.
func (r *reader) optimizer() *rules.Optimizer {
	o := &rules.Optimizer{Batch: r.options.once, Zone: r.zone(), ByClock: r.ByClock, Meter: r.meter}
	o.AfterRule = r.options.observer.AfterRule
	o.Awaits = func(n *expr.Node) bool { return awaitingCall(r.functions, n) != nil }
	o.CallsProcess = r.callsProcess
	// Only local runs look at files. A server must authorize file access, and the job graph of a pipeline must not
	// depend on when it was applied.
	if r.options.asks && r.topics == nil {
		o.Rows = r.estimatedRows
	}
	return o
}

// optimizedPlans returns the plan of each output. A shared subplan keeps the columns that any of its readers requires, so
// the plans are optimized again until these columns are known.
func (r *reader) optimizedPlans() []*query.Relation {
	plans := make([]*query.Relation, len(r.outputs))
	for used := -1; used != r.sharing.UsedColumns(); {
		used = r.sharing.UsedColumns()
		for i, o := range r.outputs {
			if o.rows.Changes && r.options.once {
				o.rows = &query.Relation{Columns: o.rows.Columns, Bounded: true, Op: &query.Rank{In: o.rows, First: 1, AtEnd: true}}
			}
			r.current = o.at.At()
			optimizer := r.optimizer()
			optimizer.Materialized = o.view != ""
			plans[i] = optimizer.Optimize(o.rows)
		}
	}
	return plans
}

// Typical sizes, for estimating the rows of a file from its size.
const (
	bytesPerValue    = 8
	bytesPerString   = 16
	compressionRatio = 3
)

// estimatedRows estimates the rows of a table, or returns 0.
func (r *reader) estimatedRows(of *query.Table) float64 {
	t, _ := of.Source.(*table)
	if t == nil || t.connector == nil || t.connector.Name != connectors.File {
		return 0
	}
	if _, known := r.fileRows[t]; !known {
		width := 0
		for _, f := range t.read() {
			if f.Type.Kind.Text() {
				width += bytesPerString
			} else {
				width += bytesPerValue
			}
		}
		rows := float64(file.TotalSize(connector.Files{}, t.with["path"])) / float64(width)
		if t.with["format"] == "parquet" {
			rows *= compressionRatio
		}
		r.fileRows[t] = rows
	}
	return r.fileRows[t]
}
