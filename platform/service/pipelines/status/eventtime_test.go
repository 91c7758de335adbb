package status

import (
	"github.com/weirstream/weir/platform/control/cluster"
	"strings"
	"testing"
)

func TestIdleSourcesRaiseOneWarningEach(t *testing.T) {
	task := cluster.TaskNumbers{Operators: []cluster.OperatorNumbers{
		{ID: "orders", Splits: &cluster.Splits{}}, {ID: "payments", Splits: &cluster.Splits{Idle: true}}, {ID: "join"},
	}}
	got := idleWarnings([]cluster.TaskNumbers{task, task})
	if len(got) != 1 || !strings.HasPrefix(got[0], "source payments is idle") {
		t.Errorf("warnings %q", got)
	}
}
