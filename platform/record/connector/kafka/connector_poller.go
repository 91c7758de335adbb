package kafka

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// lookoutPlace is a cluster and who asks it.
func lookoutPlace(_ connector.Env, v connector.Values) string {
	return connector.PlaceOf(v, append([]connector.Field{brokersField}, clusterFields...))
}

type connectorLookout struct{ *Lookout }

func openLookout(_ context.Context, env connector.Env, v connector.Values) (connector.Lookout, error) {
	c, err := clusterOf(sourceSpec, env, v)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	l, err := NewLookout(c)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return connectorLookout{l}, nil
}

// News implements connector.Lookout.
func (l connectorLookout) News(ctx context.Context, of []*connector.Left) ([]bool, error) {
	topics := make([]Left, len(of))
	for i, left := range of {
		v := left.Options
		topics[i] = Left{Topic: v.Text("topic"), Uncommitted: v.Text("isolation") != readCommitted, Grows: v.Duration("discover_every") > 0, At: left.At}
	}
	return l.Lookout.News(ctx, topics)
}
