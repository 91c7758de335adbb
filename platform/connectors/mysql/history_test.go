package mysql

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestAReplacedLastTransactionStopsTheSource(t *testing.T) {
	s := newScenario(t, "s text")
	s.exec("UPDATE @@@ SET s = 'b'")
	s.replica.Await(s.Follower, `{"n":1,"s":"b"}`)
	s.replica.CatchUp(s.Follower)
	var at position
	if err := json.Unmarshal(s.Position(), &at); err != nil {
		t.Fatal(err)
	}
	s.whileStopped("UPDATE @@@ SET s = 'c'")
	s.replica.Await(s.Follower, `{"n":1,"s":"c"}`)

	// After a restore, the server's transaction with this identifier is later than the one that was read.
	at.Last.Time -= time.Second.Microseconds()
	at.Lineage.Anchor.Last = at.Last
	beforeRestore, _ := json.Marshal(at)
	databasetest.Follow(t, captureOf(t, s.cfg), beforeRestore).Fails("restored to an earlier state")
}

// The scenario's source has read only its snapshot.
func TestThePositionOfASnapshotDetectsARestore(t *testing.T) {
	s := newScenario(t, "s text")
	for name, restore := range map[string]func(*position){
		"a reused GTID":     func(at *position) { at.Last.Time -= time.Second.Microseconds() },
		"a lagging replica": func(at *position) { at.Made += ",3e11fa47-71ca-11e1-9e33-c80aa9429562:1-3" },
	} {
		t.Run(name, func(t *testing.T) {
			var at position
			if err := json.Unmarshal(s.Position(), &at); err != nil {
				t.Fatal(err)
			}
			if at.Made == "" && name == "a lagging replica" {
				t.Skip("MariaDB rejects such a position itself")
			}
			restore(&at)
			at.Lineage = lineage{} // as in the position of an earlier release
			beforeRestore, _ := json.Marshal(at)
			databasetest.Follow(t, captureOf(t, s.cfg), beforeRestore).Fails("restored to an earlier state")
		})
	}
}

func TestAPositionIsRejectedForAnotherTable(t *testing.T) {
	s := newScenario(t, "s text")
	other := s.cfg
	other.Table += "_other"
	s.exec("CREATE TABLE @@@_other LIKE @@@; INSERT INTO @@@_other VALUES (2, 'b')")
	_, err := captureOf(t, other).Open(t.Context(), connector.Split{ID: changesSplit}, s.Position())
	databasetest.Permanent(t, err, "the source now reads table")

	other.OnDataLost = connector.SkipLoss
	databasetest.Replica{}.Await(databasetest.Follow(t, captureOf(t, other), s.Position()), `{"n":2,"s":"b"}`)
}
