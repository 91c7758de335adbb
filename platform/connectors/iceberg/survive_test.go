package iceberg

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestATableSurvivesKillsAndOutages(t *testing.T) {
	columns := databasetest.Schema.String()
	for name, config := range map[string]func(t *testing.T) func(connectortest.Dial) Config{
		"a folder of a bucket": func(t *testing.T) func(connectortest.Dial) Config {
			root := "s3://" + miniotest.Shared(t).Bucket(t) + "/numbers"
			return func(dial connectortest.Dial) Config { return Config{Location: root, Bucket: inBuckets(t, dial)} }
		},
		"Iceberg's own catalog": func(t *testing.T) func(connectortest.Dial) Config {
			table := "survivors." + strings.ReplaceAll(uuid.NewString(), "-", "")
			return func(dial connectortest.Dial) Config {
				return Config{Catalog: &Catalog{Address: "http://" + javaCatalog.Shared(t).Address(), Table: table, Client: &http.Client{Transport: &http.Transport{DialContext: dial}}}}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			at, feed := config(t), new(databasetest.Feed)
			connectortest.Survive(t, connectortest.Way{
				Source:  func(*testing.T, connectortest.Dial) connector.Source { return feed },
				Sink:    func(t *testing.T, dial connectortest.Dial) connector.Sink { return sinkOf(t, at(dial), columns, "") },
				Put:     func(_ *testing.T, n int) { feed.Put(n) },
				Visible: func(t *testing.T) []string { return visible(t, sinkOf(t, at(nil), columns, ""), columns) },
				Once:    true,
			})
		})
	}
}
