package deploy

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestTablesInDifferentSchemasAreDifferentDestinations(t *testing.T) {
	writing := func(table string) *result {
		return &result{Operator: &jobgraph.Operator{Kind: sink.Kind, Config: []byte(`{"connector":"postgres","options":{"table":"` + table + `"}}`)}}
	}
	for table, want := range map[string]bool{"t": true, "public.t": true, "archive.t": false} {
		if a, b := writing("public.t"), writing(table); a.sharesDestination(b) != want || b.sharesDestination(a) != want {
			t.Errorf("public.t and %s: want %t in both directions", table, want)
		}
	}
}
