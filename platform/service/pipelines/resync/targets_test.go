package resync

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestResolve(t *testing.T) {
	cdc := func(id, table, start, log string) jobgraph.Operator {
		return jobgraph.Operator{ID: id, Kind: source.Kind, Config: fmt.Appendf(nil,
			`{"connector":"postgres-cdc","shared_log":%q,"options":{"url":"postgres://db/shop","username":"u","table":%q,"start":%q}}`, log, table, start)}
	}
	g := &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{
		cdc("a", "orders", "initial", "log"), cdc("b", "public.orders", "initial", "log"), cdc("c", "old.orders", "initial", "log"),
		cdc("d", "old.items", "initial", "log"), cdc("e", "events", "latest", "log"), cdc("f", "users", "initial", ""),
		cdc("g", "old.parts", "initial", "log"), cdc("h", "new.parts", "initial", "log"),
	}}}}
	for name, want := range map[string]string{
		"a":             "[{a }]",
		"public.orders": "[{a } {b }]",
		"items":         "[{d }]",
		"orders":        "[{a } {b }]",
		"parts":         "ambiguous",
		"tems":          "not found",
		"events":        "start position 'latest'",
		"":              "start position 'latest'",
		"users":         "shared CDC connection",
	} {
		if got := fmt.Sprint(resolve(g, nil, name)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", name, got, want)
		}
	}
	if _, err := resolve(&jobgraph.Graph{}, nil, ""); err == nil {
		t.Error("a pipeline without a CDC source was accepted")
	}
}
