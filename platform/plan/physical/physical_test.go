package physical_test

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAConfigurationIsLoadedOnlyAsTheTypeOfItsKind(t *testing.T) {
	o := &jobgraph.Operator{ID: "o", Kind: source.Kind, Config: json.RawMessage(`{"connector":"topic"}`)}
	if c := physical.As[source.Config](o); c == nil || c.Connector != "topic" {
		t.Errorf("as a source: %+v", c)
	}
	if _, err := physical.Load[sink.Config](o); err == nil || physical.As[sink.Config](o) != nil {
		t.Error("a source was loaded as a sink")
	}
	o.Config = json.RawMessage(`{"connector":1}`)
	if _, err := physical.Load[source.Config](o); err == nil || physical.As[source.Config](o) != nil {
		t.Error("an invalid configuration was loaded")
	}
}
