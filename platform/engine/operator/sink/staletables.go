package sink

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// staleTableWatcher is an operator that retains the deletes that the sink after it skips.
type staleTableWatcher interface {
	WatchStaleTables(isStale func(table string) bool)
}

// reportStaleTables adds the tables that a mirror has stopped writing to the metrics.
func (o *Operator) reportStaleTables() {
	reporter, ok := o.sink.(connector.StaleTableReporter)
	if !ok {
		return
	}
	for _, upstream := range o.ctx.Upstream {
		if w, ok := upstream.(staleTableWatcher); ok {
			w.WatchStaleTables(func(table string) bool { return reporter.StaleTables()[table] != "" })
		}
	}
	o.ctx.Meter.ReportTables(func() (tables []operator.TableStatus) {
		for name, reason := range reporter.StaleTables() {
			tables = append(tables, operator.TableStatus{TableStatus: connector.TableStatus{Name: name, Phase: connector.TableStale, Detail: reason}})
		}
		return tables
	})
}
