package server

import (
	"fmt"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// An update reaches the two sides of the join at different times, so only an intermediate row can have different values.
func TestToChangelogOmitsIntermediateRows(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts", "appended")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'parallelism.default' = '2';" + balancesScript + e.sinkTables() + `
CREATE VIEW alerts AS SELECT a.id FROM accounts a JOIN (SELECT id, MAX(balance) AS balance FROM accounts GROUP BY id, balance) b ON a.id = b.id
WHERE a.balance <> b.balance OR a.id = 0;
INSERT INTO appended SELECT id FROM TO_CHANGELOG(input => TABLE alerts, op_mapping => MAP['INSERT', 'alert'])`}, nil)
	for balance := range 10 {
		e.publish("accounts", 1, `{"id":1,"balance":%d}`, balance)
		e.until("SELECT * FROM balances", []string{fmt.Sprintf("[1,%d]", balance)})
	}
	e.publish("accounts", 1, `{"id":0,"balance":0}`)
	e.untilSink("appended", []string{"[0]"})
}
