package mysql

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

// A source with its own connection cannot delete rows with a new snapshot, so it must know what the transactions changed.
func TestErrantTransactionsStopTheSourceOnlyIfTheyChangedItsTable(t *testing.T) {
	db := mysqltest.Shared(t)
	if db.Maria() || db.Rows(t, "SELECT @@gtid_mode")[0] != "ON" {
		t.Skip("requires MySQL with GTIDs")
	}
	other := db.Table(t, "n int")
	for i, c := range []struct {
		name, sql                string
		beforeSnapshot, released bool
		lost                     bool
	}{
		{name: "another table", sql: "INSERT INTO " + other + " VALUES (1)"},
		{name: "another table before the snapshot", sql: "INSERT INTO " + other + " VALUES (1)", beforeSnapshot: true},
		{name: "a statement before the upgrade", sql: "CREATE TABLE @@@_copy (n int)", released: true},
		{name: "the table", sql: "INSERT INTO @@@ VALUES (5, 'e')", lost: true},
		{name: "the table before the snapshot", sql: "INSERT INTO @@@ VALUES (5, 'e')", beforeSnapshot: true, lost: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, "s text")
			origin := fmt.Sprintf("eeeeeeee-0000-0000-0000-%06d%06s", i, s.cfg.Table[1:])
			s.whileStopped("SET gtid_next = '" + origin + ":1'; " + c.sql + "; SET gtid_next = AUTOMATIC")
			s.replica.CatchUp(s.Follower)
			if c.beforeSnapshot || c.released {
				var at storedPosition
				if err := json.Unmarshal(s.Position(), &at); err != nil {
					t.Fatal(err)
				}
				at.Lineage = lineage{}
				after, _ := json.Marshal(at)
				if c.beforeSnapshot {
					after = nil
				}
				s.Follower = databasetest.Follow(t, captureOf(t, s.cfg), after)
				s.replica.CatchUp(s.Follower)
			}
			// The server has never had a transaction of this origin.
			after := bytes.ReplaceAll(s.Position(), []byte(origin), []byte("ffffffff"+origin[8:]))
			s.exec("INSERT INTO @@@ VALUES (2, 'b')")
			if f := databasetest.Follow(t, captureOf(t, s.cfg), after); c.lost {
				f.Fails("lacks the transactions ffffffff")
			} else {
				databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"b"}`})
			}
		})
	}
}
