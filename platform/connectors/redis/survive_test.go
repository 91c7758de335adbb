package redis

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestStreamToStreamPipelineSurvivesCrashesAndOutages(t *testing.T) {
	s, next := redistest.Shared(t), 0
	s.Ask(t, "FLUSHALL")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		to := "to-" + string(guarantee)
		connectortest.Survive(t, connectortest.Way{
			Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
				from := server(t)
				if dial != nil {
					from.Dial = dial
				}
				return sourceOf(t, SourceConfig{Server: from, Stream: "from-" + string(guarantee)})
			},
			Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
				return sinkOf(t, SinkConfig{Stream: to, Guarantee: guarantee}, dial)
			},
			Put: func(t *testing.T, n int) {
				databasetest.Put(t, sinkOf(t, SinkConfig{Stream: "from-" + string(guarantee)}, nil), uint64(next+1), databasetest.Rows(next, n))
				next += n
			},
			Visible: func(t *testing.T) (rows []string) {
				r, err := sourceOf(t, SourceConfig{Stream: to, Bounded: true}).Open(t.Context(), connector.Split{}, nil)
				if err != nil {
					t.Fatal(err)
				}
				defer r.Close()
				for f, err := r.Next(t.Context()); err == nil; f, err = r.Next(t.Context()) {
					rows = append(rows, databasetest.Lines(f.Batch)...)
				}
				return rows
			},
			Once: guarantee == connector.ExactlyOnce,
		})
	}
}
