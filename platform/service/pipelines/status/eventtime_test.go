package status

import (
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/control/cluster"
	"strings"
	"testing"
)

func TestLateRowsAndIdleSourcesRaiseOneWarningEach(t *testing.T) {
	task := cluster.TaskNumbers{Operators: []cluster.OperatorNumbers{
		{ID: "orders", Splits: &cluster.Splits{}}, {ID: "payments", Splits: &cluster.Splits{Idle: true}}, {ID: "join"},
	}}
	got := eventTimeWarnings([]*weirv1.OperatorStatus{{Operator: "orders"}, {Operator: "join", LateRecords: 1200}}, []cluster.TaskNumbers{task, task})
	if len(got) != 2 || !strings.HasPrefix(got[0], "operator join dropped 1,200 late rows that") || !strings.HasPrefix(got[1], "source payments is idle") {
		t.Errorf("warnings %q", got)
	}
}
