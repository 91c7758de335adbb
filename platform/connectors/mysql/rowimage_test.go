package mysql

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestReducedRowImagesAreCompletedFromTheTable(t *testing.T) {
	for _, image := range []string{"MINIMAL", "NOBLOB"} {
		t.Run(image, func(t *testing.T) {
			s := newScenario(t, "s text, x int")
			s.whileStopped("SET binlog_row_image = '" + image + "'; UPDATE @@@ SET n = 2; UPDATE @@@ SET n = 3; UPDATE @@@ SET x = 1; " +
				"INSERT INTO @@@ (n) VALUES (4); SET binlog_row_image = 'FULL'")
			databasetest.Same(t, s.Take(5), []string{`-{"n":1,"s":null}`, `-{"n":2,"s":null}`, `~{"n":3,"s":"a"}`, `~{"n":3,"s":"a"}`, `+{"n":4,"s":null}`})
		})
	}
}

func TestNoCheckpointLacksARowThatALookupMisses(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, v int")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 0)")
	databasetest.QueriedRows(t, s, name, balancesOf(t, name), "SET binlog_row_image = 'MINIMAL'; UPDATE @ SET n = 2; SET binlog_row_image = 'FULL'", "UPDATE @ SET n = 3")
}
