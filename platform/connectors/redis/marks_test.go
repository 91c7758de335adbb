package redis

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestARolledBackServerIsDetected(t *testing.T) {
	s, next := redistest.Shared(t), 0
	defer s.Ask(t, "FLUSHALL")
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink {
				return sinkOf(t, SinkConfig{Prefix: "rollback:", Key: []string{"n"}}, nil)
			},
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(t *testing.T) []string { return s.Ask(t, "KEYS", "rollback:*") },
		},
		Snapshot: func(t *testing.T) func() {
			s.Ask(t, "EVAL", "for _, k in ipairs(redis.call('KEYS', '*rollback*')) do redis.call('COPY', k, k, 'DB', 9) end", "0")
			return func() { s.Ask(t, "SWAPDB", "0", "9") }
		},
	})
}

func TestAMarkerKeyThatMayHaveBeenEvictedIsNotARollback(t *testing.T) {
	s, sink := redistest.Shared(t), sinkOf(t, SinkConfig{Stream: "evicted"}, nil)
	for _, policy := range []string{"allkeys-lru", "volatile-lru", "noeviction"} {
		s.Ask(t, "CONFIG", "SET", "maxmemory-policy", policy)
		err := sink.CheckMarks(t.Context(), []connector.Mark{{Writer: connector.WriterID{Pipeline: "p"}, Checkpoint: 7}})
		if lost := errors.As(err, new(*connector.OutputLost)); lost == (policy == "allkeys-lru") || !lost && err != nil {
			t.Errorf("%s: %v", policy, err)
		}
	}
}
