package deploy

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestOnlyTheSameTableAtAnotherHostChangesTheServer(t *testing.T) {
	at := func(host, table string) *result {
		config := fmt.Appendf(nil, `{"connector":"postgres","options":{"url":"postgres://%s/db","table":%q,"key":"k"}}`, host, table)
		r := &result{Operator: &jobgraph.Operator{Kind: sink.Kind, Config: config, Inputs: []string{"k:int32"}}}
		r.describeSink()
		return r
	}
	for next, want := range map[*result]bool{at("a", "t"): false, at("b", "t"): true, at("b", "u"): false} {
		if got := (outcome{result: next, previous: at("a", "t")}).changesServer(); got != want {
			t.Errorf("%s: got %t, want %t", next.Config, got, want)
		}
	}
}
