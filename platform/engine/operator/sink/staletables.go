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
	stale := o.sinkHooks.StaleTables
	if stale == nil {
		return
	}
	for _, upstream := range o.ctx.Upstream {
		if w, ok := upstream.(staleTableWatcher); ok {
			w.WatchStaleTables(func(table string) bool { return stale()[table] != "" })
		}
	}
	o.ctx.Meter.ReportTables(func() (tables []operator.TableStatus) {
		for name, reason := range stale() {
			tables = append(tables, operator.TableStatus{TableStatus: connector.TableStatus{Name: name, Phase: connector.TableStale, Detail: reason}})
		}
		return tables
	})
}
