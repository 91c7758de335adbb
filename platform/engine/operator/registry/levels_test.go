package registry

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A job graph is not assigned to workers that would misread it.
func TestRequiredLevel(t *testing.T) {
	for _, c := range []struct {
		kind, config string
		want         int
	}{
		{"sink", `{"connector":"topic","options":{"topic":"default/t","key":"k"}}`, catalog.LevelReleased},
		{"sink", `{"connector":"topic","options":{"topic":"default/t","key":"k"},"mode":"upsert","key":["k"]}`, catalog.LevelChanges},
		{"sink", `{"connector":"file","options":{"path":"x/","format":"debezium-json"},"mode":"retract"}`, catalog.LevelChanges},
		{"sink", `{"connector":"print","mode":"retract"}`, catalog.LevelConnectors},
		{"source", `{"connector":"topic","options":{"topic":"default/t","format":"json"}}`, catalog.LevelReleased},
		{"source", `{"connector":"topic","options":{"topic":"default/t","key":"k"}}`, catalog.LevelChanges},
		{"source", `{"connector":"topic","options":{"topic":"default/t","metadata.at":"timestamp"}}`, catalog.LevelChanges},
		{"source", `{"connector":"file","options":{"path":"x","format":"canal-json"}}`, catalog.LevelChanges},
		{"source", `{"connector":"file","options":{"path":"x/*.parquet"}}`, catalog.LevelFormats},
		{"source", `{"connector":"topic","options":{"topic":"default/t","format":"avro"}}`, catalog.LevelFormats},
		{"source", `{"connector":"kafka","options":{"topic":"t","key":"k"}}`, catalog.LevelFormats},
		{"sink", `{"connector":"kafka","options":{"topic":"t","key":"k"}}`, catalog.LevelConnectors},
		{"sink", `{"connector":"file","options":{"path":"x/","partition":"k"}}`, catalog.LevelFormats},
		{"sink", `{"connector":"http","options":{"url":"u","token_url":"t"}}`, catalog.LevelAccessOptions},
		{"sink", `{"connector":"iceberg","options":{"encryption":"kms"}}`, catalog.LevelAccessOptions},
		{"source", `{"connector":"file","options":{"path":"s3://b/","requester_pays":true}}`, catalog.LevelAccessOptions},
		{"predict", `{"options":{"url":"u"}}`, catalog.LevelEndpoints},
		{"predict", `{"options":{"oauth":{"token_url":"t"}}}`, catalog.LevelAccessOptions},
		{udf.Kind, `{"endpoints":{"a":{"unredacted_secrets":["s"]}}}`, catalog.LevelAccessOptions},
		{"await_calc", `{"options":{"f":{"endpoints":{"a":{"oauth":{"token_url":"t"}}}}}}`, catalog.LevelAccessOptions},
		{"remote", `{"endpoint":{"named":{"config":{"oauth":{"token_url":"t"}}}}}`, catalog.LevelAccessOptions},
		{"remote", `{"places":[{"module":{"endpoints":{"a":{"oauth":{"token_url":"t"}}}}}]}`, catalog.LevelAccessOptions},
		{"newest", `{}`, catalog.LevelChanges},
		{"view", `{}`, catalog.LevelViews},
		{"view_mirror", `{}`, catalog.LevelViewSources},
		{"view_index", `{}`, catalog.LevelViewApplications},
		{"group", `{"calls":null}`, catalog.LevelRelations},
		{"group", `{"calls":null,"at_end":true}`, catalog.LevelOnce},
		{"sort", `{}`, catalog.LevelOnce},
	} {
		g := &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{{Kind: c.kind, Config: json.RawMessage(c.config)}}}}}
		if got := RequiredLevel(g); got != c.want {
			t.Errorf("%s %s needs level %d, want %d", c.kind, c.config, got, c.want)
		}
	}
}
