package postgres

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

const partitionedWithoutPrimaryKey = "CREATE TABLE @ (n bigint NOT NULL UNIQUE, s text) PARTITION BY RANGE (n); ALTER TABLE @ REPLICA IDENTITY FULL; " +
	"CREATE TABLE @_low PARTITION OF @ FOR VALUES FROM (0) TO (20)"

func TestPartitionsGetAReplicaIdentityBeforeTheyArePublished(t *testing.T) {
	for name, create := range map[string]string{
		"no primary key":   partitionedWithoutPrimaryKey,
		"identity nothing": partitionedTable + "; ALTER TABLE @_low REPLICA IDENTITY NOTHING",
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, create)
			var warning string
			s.cfg.Warn = func(text string) { warning = text }
			f := s.change("INSERT INTO @ VALUES (2, 'c'); UPDATE @ SET s = 'd' WHERE n = 1; DELETE FROM @ WHERE n = 11", false)
			s.replica.Await(f, `{"n":1,"s":"d"}`, `{"n":2,"s":"c"}`)
			if !strings.Contains(warning, "has set REPLICA IDENTITY FULL") {
				t.Errorf("got the warning %q", warning)
			}
		})
	}
}

func TestATableIsNotPublishedIfAPartitionCannotGetAReplicaIdentity(t *testing.T) {
	s := newScenario(t, partitionedWithoutPrimaryKey+"; CREATE ROLE owner_@ LOGIN REPLICATION PASSWORD '"+postgrestest.Password+"'; ALTER TABLE @ OWNER TO owner_@")
	s.cfg.Server = server(t)
	s.exec("GRANT CREATE ON DATABASE " + s.cfg.Server.Database + " TO owner_@")
	s.cfg.Server.User = "owner_" + s.name
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, s.name+"_low REPLICA IDENTITY FULL")
	s.exec("UPDATE @ SET s = 'still writable'")
}

func TestAPreviewDoesNotAlterPartitions(t *testing.T) {
	s := newScenario(t, partitionedWithoutPrimaryKey)
	s.cfg.Passing = true
	source := captureOf(t, s.cfg)
	source.Own(connector.Owner("preview", s.name))
	f := databasetest.Follow(t, source, nil)
	s.replica.Await(f, rowEleven, rowOne)
	s.exec("UPDATE @ SET s = s")
	databasetest.Same(t, postgrestest.Shared(t).Rows(t, "SELECT relreplident::text FROM pg_class WHERE relname = '"+s.name+"_low'"), []string{"d"})
}

func TestALaterPartitionWithoutAReplicaIdentityIsReported(t *testing.T) {
	s := newScenario(t, partitionedWithoutPrimaryKey)
	at := s.change("CREATE TABLE @_more PARTITION OF @ DEFAULT", true).Position()
	var warning string
	s.cfg.Warn = func(text string) { warning = text }
	if databasetest.Follow(t, captureOf(t, s.cfg), at); !strings.Contains(warning, "_more has no replica identity") {
		t.Errorf("got the warning %q", warning)
	}
}
