package source

import (
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestBarriersWaitForTheBacklogOfAGeneratedBroadcastInput(t *testing.T) {
	s := newScript(1)
	r := &rig{t: t, source: s, loadsBroadcast: true}
	r.open(s, `{"connector":"datagen"}`, nil)
	s.put(0, connector.Fetch{Lag: 5})
	r.until("the backlog", func() bool { return r.op.splits[0].backlog.remaining > 0 })
	if !r.op.InTransaction() {
		t.Error("a barrier can precede the backlog")
	}
	s.put(0, connector.Fetch{}) // as from an endless generator, which is never drained
	r.until("the end of the wait", func() bool { return !r.op.InTransaction() })
}
