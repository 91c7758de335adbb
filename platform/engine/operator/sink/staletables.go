package sink

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// reportStaleTables adds the tables that a mirror has stopped writing to the metrics.
func (o *Operator) reportStaleTables() {
	reporter, ok := o.sink.(connector.StaleTableReporter)
	if !ok {
		return
	}
	o.ctx.Meter.ReportTables(func() (tables []operator.TableStatus) {
		for name, reason := range reporter.StaleTables() {
			tables = append(tables, operator.TableStatus{TableStatus: connector.TableStatus{Name: name, Phase: connector.TableStale, Detail: reason}})
		}
		return tables
	})
}
