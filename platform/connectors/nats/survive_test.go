package nats

import (
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestStreamToStreamPipelineSurvivesCrashesAndOutages(t *testing.T) {
	t.Parallel()
	for name, delivery := range map[string]string{"at least once": `,"wait_for_ack":true`, "exactly once": once} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, jetstream.StreamConfig{})
			connectortest.Survive(t, connectortest.Way{
				Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
					s, err := openSource(t.Context(), envOf(dial), f.values(filterA), databasetest.Schema)
					f.must(err)
					return s
				},
				Sink:    func(_ *testing.T, dial connectortest.Dial) connector.Sink { return f.sink(dial, delivery) },
				Put:     func(_ *testing.T, n int) { f.put("rows.a", n) },
				Visible: f.output, Once: delivery == once,
			})
		})
	}
}
