package postgres

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestARepairAppendsNoRowTwice(t *testing.T) {
	databasetest.RestoredTables(t, postgrestest.Shared(t), func(table, marks string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Schema: databasetest.AppendedRows, Marks: Name(marks)})
	})
}

func TestASinkDetectsLostTransactions(t *testing.T) {
	databasetest.Rollback(t, postgrestest.Shared(t), func(table, marks string, grouped bool) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Marks: Name(marks), Grouped: grouped})
	})
}

func TestASlowTransactionReportsProgress(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "CREATE FUNCTION slow_"+table+"() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.1); RETURN NEW; END'; "+
		"CREATE TRIGGER slow BEFORE INSERT ON "+table+" FOR EACH ROW EXECUTE FUNCTION slow_"+table+"()")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		databasetest.Progress(t, sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Guarantee: guarantee}))
	}
}

func TestAStandbyThatIsBehindHasLostOutputOnlyOnceItIsPromoted(t *testing.T) {
	primary := postgrestest.New(t, "")
	cfg := SinkConfig{Server: server(t), Table: Name(primary.Table(t, "n bigint PRIMARY KEY, s text"))}
	cfg.Server.Port = primary.Port
	sink := sinkOf(t, cfg)
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "p"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	first, second, third := databasetest.PrepareChanges(t, w, 1, "1:a"), databasetest.PrepareChanges(t, w, 2, "2:b"), databasetest.PrepareChanges(t, w, 3, "3:c")
	err = sink.Publish(t.Context(), first)
	standby := primary.Standby(t)
	standby.Exec(t, "ALTER SYSTEM SET primary_conninfo = ''")
	standby.Exec(t, "SELECT pg_reload_conf()")
	standby.Await(t, "SELECT count(*) FROM pg_stat_wal_receiver", "0")
	if err = errors.Join(err, sink.Publish(t.Context(), second)); err != nil {
		t.Fatal(err)
	}

	cfg.Server.Port, third.Previous = standby.Port, second.Marks
	sink = sinkOf(t, cfg)
	for _, want := range []connector.ErrorClass{connector.Transient, connector.Permanent} {
		for _, err := range []error{sink.CheckMarks(t.Context(), second.Marks), sink.Publish(t.Context(), third)} {
			if err == nil || connector.ClassOf(err) != want || errors.As(err, new(*connector.OutputLost)) != (want == connector.Permanent) {
				t.Errorf("got %v, want a %s error", err, want)
			}
		}
		if want == connector.Transient {
			standby.Exec(t, "SELECT pg_promote()")
		}
	}
	databasetest.Same(t, standby.Rows(t, "SELECT n FROM "+string(cfg.Table)), []string{"1"})
}

func TestASinkDetectsThatItsTableWasEmptied(t *testing.T) {
	databasetest.EmptiedTables(t, postgrestest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, ProtectRows: true})
	}, "VACUUM FULL @")
	databasetest.EmptiedByCascade(t, postgrestest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true, ProtectRows: true})
	})
}
