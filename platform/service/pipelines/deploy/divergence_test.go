package deploy

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAChangeOfServerIsCheckedByMarksOrIsStale(t *testing.T) {
	at := func(config string, args ...any) *result {
		r := &result{Operator: &jobgraph.Operator{Kind: sink.Kind, Config: fmt.Appendf(nil, config, args...), Inputs: []string{"k:int32"}}}
		r.describeSink()
		return r
	}
	const (
		options = `"options":{"url":"postgres://%s/db","table":%q,"key":"k"}}`
		marked  = `{"connector":"postgres",` + options
		direct  = `{"connector":"postgres","guarantee":"at_least_once",` + options
		index   = `{"connector":"elasticsearch","options":{"url":%q,"index":"i","key":"k"}}`
	)
	for _, c := range []struct {
		was, is            *result
		changes, unchecked bool
	}{
		{at(marked, "a", "t"), at(marked, "a", "t"), false, false},
		{at(marked, "a", "t"), at(marked, "b", "t"), true, false},
		{at(marked, "a", "t"), at(marked, "b", "u"), false, false},
		{at(direct, "a", "t"), at(direct, "b", "t"), true, true},
		{at(direct, "a", "t"), at(direct, "b,a", "t"), false, false},
		{at(index, "http://a:9200"), at(index, "http://a:9201"), true, true},
		{at(index, "http://a:9200"), at(index, "http://b:9200;http://a:9200"), false, false},
	} {
		if o := (outcome{result: c.is, previous: c.was}); o.changesServer() != c.changes || o.movesUnchecked() != c.unchecked {
			t.Errorf("from %s to %s: got %t and %t", c.was.Config, c.is.Config, o.changesServer(), o.movesUnchecked())
		}
	}
}
