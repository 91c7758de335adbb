package kinesis

import (
	"errors"
	"io"
	"testing"

	"github.com/weirstream/weir/platform/connectors/kinesis/kinesistest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestStreamToStreamPipelineSurvivesCrashesAndOutages(t *testing.T) {
	from, to := stream(t, 1), stream(t, 2)
	options := func(c *client) string {
		return `"endpoint":"http://` + kinesistest.Shared.Shared(t).Address() + `","access_key":"test","secret_key":"test","stream":"` + c.target.StreamName + `"`
	}
	way := messagetest.Way(t, &Kind, options(from)+`,"start":"earliest","poll_interval":"200ms"`, options(to), options(from), func(t *testing.T) (all []string) {
		b := openAgain(t, to, "")
		for {
			m, err := b.Receive(t.Context())
			if errors.Is(err, io.EOF) {
				return all
			}
			if errors.Is(err, messaging.ErrAdvanced) {
				b.Place()
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, string(m.Value))
		}
	})
	way.Requests = 15 // more would be slow, because a shard is polled five times per second
	connectortest.Survive(t, way)
}
