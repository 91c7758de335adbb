package kafka

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// pollerPlace returns a key that identifies the Kafka cluster and the credentials used to access it.
func pollerPlace(_ connector.Env, v connector.Values) string {
	return connector.PlaceOf(v, append([]connector.Field{brokersField}, clusterFields...))
}

type connectorLookout struct{ *Poller }

func openPoller(_ context.Context, env connector.Env, v connector.Values) (connector.Poller, error) {
	c, err := clusterOf(sourceSpec, env, v)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	l, err := NewPoller(c)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return connectorLookout{l}, nil
}

// News implements connector.Poller.
func (l connectorLookout) News(ctx context.Context, of []*connector.IdleSource) ([]bool, error) {
	topics := make([]IdleSource, len(of))
	for i, left := range of {
		v := left.Options
		topics[i] = IdleSource{Topic: v.Text("topic"), Uncommitted: v.Text("isolation") != readCommitted, Grows: v.Duration("discovery_interval") > 0, At: left.At}
	}
	return l.Poller.News(ctx, topics)
}
