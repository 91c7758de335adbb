package postgres

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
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
