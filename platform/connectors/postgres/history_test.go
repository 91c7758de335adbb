package postgres

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestADivergedWALStopsTheSource(t *testing.T) {
	for name, c := range map[string]struct {
		edit     func(*place)
		diverged bool
	}{
		"the server only restarted":        {func(*place) {}, false},
		"the last commit was replaced":     {func(at *place) { at.LastCommit.Time-- }, true},
		"the WAL has an unread commit":     {func(at *place) { at.LastCommit = lastCommit{End: 1} }, true},
		"the WAL ends before the position": {func(at *place) { at.LSN = "FF/0" }, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, plainTable)
			f := s.change("DELETE FROM @ WHERE n = 11", false)
			s.replica.Await(f, rowOne)
			s.replica.CatchUp(f)
			at, _, err := parsePlace(f.Position())
			if err != nil {
				t.Fatal(err)
			}
			_ = f.Close()
			at.Started = "earlier"
			c.edit(&at)
			position, _ := json.Marshal(at)
			s.exec("DELETE FROM @")
			if f = databasetest.Follow(t, captureOf(t, s.cfg), position); c.diverged {
				f.Fails("restored to an earlier state")
			} else {
				s.replica.Await(f)
			}
		})
	}
}

func TestASlotThatChangesWhileTheSourceReconnectsIsALoss(t *testing.T) {
	for want, sql := range map[string]string{
		"no longer exists": "SELECT pg_drop_replication_slot('slot_@')",
		"has advanced":     "SELECT pg_replication_slot_advance('slot_@', pg_current_wal_lsn())",
	} {
		for _, policy := range []connector.LostPolicy{connector.FailOnLoss, connector.SkipLoss} {
			t.Run(fmt.Sprint(want, ", ", policy), func(t *testing.T) {
				s := newScenario(t, plainTable)
				s.cfg.OnDataLost = policy
				f := s.change("SELECT 1", false)
				readerOf(f).log.closeStream()
				s.exec("DO $$ BEGIN WHILE (SELECT active FROM pg_replication_slots WHERE slot_name = 'slot_@') LOOP PERFORM pg_sleep(0.01); END LOOP; END $$;; " +
					"UPDATE @ SET s = 'c' WHERE n = 1;; " + sql)
				if policy == connector.FailOnLoss {
					f.Fails(want)
				} else if s.replica.Await(f, rowEleven, `{"n":1,"s":"c"}`); f.Skipped == nil {
					t.Error("the loss is not reported")
				}
			})
		}
	}
}
