package kafka

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestTopicToTopicPipelineSurvivesCrashesAndOutages(t *testing.T) {
	through := func(dial connectortest.Dial) Cluster {
		c := cluster(t)
		if dial != nil {
			c.Dial = dial
		}
		return c
	}
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		t.Run(string(guarantee), func(t *testing.T) {
			in, out, next, c := topic(t, 1), topic(t, 2), 0, tool(t)
			connectortest.Survive(t, connectortest.Way{
				Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
					return sourceOf(t, SourceConfig{Cluster: through(dial), Topic: in})
				},
				Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
					return sinkOf(t, SinkConfig{Cluster: through(dial), Topic: out, Guarantee: guarantee})
				},
				Put: func(t *testing.T, n int) {
					produce(t, c, in, 1, next, n)
					next += n
				},
				Visible: func(t *testing.T) (all []string) {
					for _, n := range visible(t, out, 2) {
						all = append(all, fmt.Sprint(n))
					}
					return all
				},
				Once: guarantee == connector.ExactlyOnce,
			})
		})
	}
}
