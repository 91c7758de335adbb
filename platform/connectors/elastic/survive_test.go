package elastic

import (
	"net/http"
	"testing"

	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// The documents have no key that could hide duplicates.
func TestAnIndexSurvivesKillsAndOutages(t *testing.T) {
	server, feed := elastictest.Shared(t), new(databasetest.Feed)
	server.Ask(t, http.MethodPut, "/survivors", `{"mappings":{"properties":{"n":{"type":"long"}}}}`)
	connectortest.Survive(t, connectortest.Way{
		Source: func(*testing.T, connectortest.Dial) connector.Source { return feed },
		Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			return sinkOf(t, dial, server.URL(), `"index":"survivors","batch_size":"1100b"`, databasetest.Schema, connector.ExactlyOnce)
		},
		Put: func(_ *testing.T, n int) { feed.Put(n) },
		Visible: func(t *testing.T) []string {
			server.Ask(t, http.MethodPost, "/survivors/_refresh", "")
			return server.Documents(t, "survivors", "n")
		},
		Once: true,
	})
}
