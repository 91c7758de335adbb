//go:build !light

package all

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/kafka"
)

// kafkaPlace is a cluster and who asks it.
func kafkaPlace(_ connector.Env, v connector.Values) string {
	return placeOf(v, append([]connector.Field{brokersField}, kafkaFields...), "")
}

type kafkaLookout struct{ *kafka.Lookout }

func openKafkaLookout(_ context.Context, env connector.Env, v connector.Values) (connector.Lookout, error) {
	c, err := kafkaCluster(kafkaSource, env, v)
	if err != nil {
		return nil, mistake{err}
	}
	l, err := kafka.NewLookout(c)
	if err != nil {
		return nil, mistake{err}
	}
	return kafkaLookout{l}, nil
}

// News implements connector.Lookout.
func (l kafkaLookout) News(ctx context.Context, of []*connector.Left) ([]bool, error) {
	topics := make([]kafka.Left, len(of))
	for i, left := range of {
		v := left.Options
		topics[i] = kafka.Left{Topic: v.Text("topic"), Uncommitted: v.Text("isolation") != readCommitted, Grows: v.Duration("discover_every") > 0, At: left.At}
	}
	return l.Lookout.News(ctx, topics)
}
