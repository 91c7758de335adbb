package deploy

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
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

// The digests are those that release 9edf33cb stores in job graphs.
func TestReleasedFormerDestinationsAreRecognized(t *testing.T) {
	table := func(kind string, path, table any) string {
		return lineage.Fingerprint(kind, nil, path, nil, table, nil, nil, nil, nil, nil)
	}
	for config, want := range map[string]string{
		`"postgres","options":{"url":"jdbc:postgresql://db/shop?sslmode=require","table":"public.t"}`: lineage.Fingerprint(table("postgres", nil, "t"), "shop"),
		`"sqlite","options":{"path":"/A/./b.db","table":"T"}`:                                         table("sqlite", "/A/b.db", "t"),
		`"iceberg","options":{"catalog":"http://c","path":"/p","table":"n.t","warehouse":"w"}`:        table("iceberg", nil, "n.t"),
		`"rabbitmq","options":{"url":"amqp://b","queue":"q"}`:                                         table("rabbitmq", nil, nil),
	} {
		r := &result{Operator: &jobgraph.Operator{Kind: sink.Kind, Inputs: []string{"n:int64"}, Config: []byte(`{"connector":` + config + `}`)}}
		if r.describeSink(); !r.isStoredAs(want) {
			t.Errorf("%s is stored as %v, want %s", config, r.storedAs, want)
		}
	}
}
