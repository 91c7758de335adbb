package status

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAJDBCSinkIsNamedAfterItsDatabase(t *testing.T) {
	for url, want := range map[string]string{"jdbc:mysql://db/x": "mysql", "mariadb://db/x": "mysql", "jdbc:postgresql://db/x": "postgres"} {
		o := &jobgraph.Operator{Kind: sink.Kind, Config: []byte(`{"connector":"postgres","options":{"url":"` + url + `"}}`)}
		if got := connected(&catalog.Pipeline{}, o); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
