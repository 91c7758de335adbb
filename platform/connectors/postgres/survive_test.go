package postgres

import (
	"context"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// Rows inserted into one table are written to another, which has no key that could hide duplicates. Existing rows may arrive twice, because
// rows that are inserted during the snapshot are also in the WAL.
func TestTableToTablePipelineSurvivesCrashesAndOutages(t *testing.T) {
	s, next := postgrestest.Shared(t), 0
	from, to := s.Table(t, "n bigint PRIMARY KEY, s text"), s.Table(t, "n bigint, s text")
	at := func(dial connectortest.Dial) Server {
		of := server(t)
		if dial != nil {
			of.Dial = dial
		}
		return of
	}
	first := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(from)}), nil)
	for !first.Last.Drained {
		first.Changes()
	}
	copied := first.Position()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	connectortest.Survive(t, connectortest.Way{
		Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
			return behind{captureOf(t, CaptureConfig{Server: at(dial), Table: Name(from)}), copied}
		},
		Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			return sinkOf(t, SinkConfig{Server: at(dial), Table: Name(to)})
		},
		Put: func(t *testing.T, n int) {
			databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(from)}), uint64(next+1), databasetest.Rows(next, n))
			next += n
		},
		Visible: func(t *testing.T) []string { return s.Rows(t, "SELECT * FROM "+to) },
		Once:    true,
	})
}

// behind is a source that starts at a position.
type behind struct {
	*Capture
	at connector.Position
}

func (b behind) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	if after == nil {
		after = b.at
	}
	return b.Capture.Open(ctx, split, after)
}
