package registry

import (
	"reflect"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func init() {
	descriptors = append(descriptors, Descriptor{
		Kind: rowkind.Kind, Description: "Converts between a changelog and rows with an operation code",
		facts:  fixed(Facts{Nondeterminism: []string{ArrivalOrder}}),
		Origin: SQL, Plan: native.Typed(rowkind.Plan), New: plain(rowkind.New), Level: catalog.LevelPlanVersion3, HotSwap: jobgraph.Name,
		Config: reflect.TypeFor[rowkind.Config](), label: template("changelog conversion"),
	})
}
