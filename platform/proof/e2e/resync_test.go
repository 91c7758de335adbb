package e2e

import (
	"strings"
	"testing"
)

// expectOutput runs a pipeline command on the copy.
func (c *cdcCopy) expectOutput(want, command string, args ...string) {
	c.t.Helper()
	if out := c.mustWeir(c.t, "", append([]string{"pipeline", command, "copy"}, args...)...); !strings.Contains(out, want) {
		c.t.Fatalf("%s printed:\n%s\nwant %q", command, out, want)
	}
}

func (c *cdcCopy) expectDifferences(want string) {
	c.t.Helper()
	if got := c.db.Rows(c.t, c.differences())[0]; got != want {
		c.t.Fatalf("%s keys differ, want %s", got, want)
	}
}

// loseOutput empties the first copy and removes the pipeline's marks, as a restore of the destination would.
func (c *cdcCopy) loseOutput(marks string) {
	uid := c.state(c.t, "copy", "running").GetPipeline().GetUid()
	c.whileStopped(func() { c.exec("TRUNCATE %s; DELETE FROM %s m WHERE m::text LIKE '%%%s%%'", c.to[0], marks, uid) })
}

func TestAResyncRecoversFromALostSlotAndFromLostOutput(t *testing.T) {
	c := newCDCCopy(t, 12_000, 3) // more than one transaction of a repair
	defer c.close()
	c.applyScript()
	c.awaitValue(c.differences(), "0")
	c.refusedWeir(t, c.from[1], "", "pipeline", "resync", "copy", "typo")

	c.whileStopped(func() {
		c.dropSlots()
		c.exec("DELETE FROM %s WHERE id = 1; UPDATE %s SET v = 0", c.from[0], c.from[1])
	})
	c.state(t, "copy", "failed")
	c.expectOutput("requested", "resync", "--no-wait")
	c.process.Kill()
	c.startAfterKill()
	c.awaitValue(c.differences(), "0")

	c.exec("INSERT INTO %s VALUES (9, 9); DELETE FROM %[1]s WHERE id = 1", c.to[1])
	c.refusedWeir(t, "exit status 8", "", "pipeline", "resync", "copy", c.from[1])
	c.expectDifferences("1")

	c.loseOutput("weir_checkpoints")
	c.state(t, "copy", "failed")
	c.expectOutput("repaired 11,999 keys", "resync", "--delete-extra")
	c.expectDifferences("0")
	c.expectOutput("2 streaming", "status")
	if got := c.state(t, "copy", "running").GetPipeline().GetIncomplete(); len(got) > 0 {
		t.Errorf("the results are incomplete: %v", got)
	}
}

func TestASinkThatWentBackInTimeIsRepairedWithoutACommand(t *testing.T) {
	c := newCDCCopy(t, 300)
	defer c.close()
	c.script = strings.Replace(c.script, "'type'", "'on_data_lost' = 'resync', 'type'", 1)
	c.applyScript()
	c.awaitValue(c.differences(), "0")
	c.loseOutput("weir_checkpoints")
	await := func(done func(incomplete bool) bool) {
		for ctx := within(t, patience); ; {
			s, err := c.client.Status(ctx, "copy")
			if err == nil && done(len(s.GetPipeline().GetIncomplete()) > 0) {
				return
			} else if pause(ctx, pollEvery) != nil {
				t.Fatalf("got the status %v and the error %v", s, err)
			}
		}
	}
	await(func(incomplete bool) bool { return incomplete || c.db.Rows(t, c.differences())[0] == "0" })
	c.process.Kill() // between the request and the repair
	c.startAfterKill()
	c.awaitValue(c.differences(), "0")
	await(func(incomplete bool) bool { return !incomplete })
}

func TestAResyncClearsASkippedLoss(t *testing.T) {
	c := newCDCCopy(t, 3)
	defer c.close()
	c.script = strings.Replace(c.script, "'type'", "'on_data_lost' = 'skip', 'type'", 1)
	c.applyScript()
	c.awaitValue(c.differences(), "0")
	c.exec("TRUNCATE %s; INSERT INTO %[1]s VALUES (4, 4)", c.from[0])
	c.awaitValue("SELECT count(*) FROM "+c.to[0], "4")
	c.expectOutput("is incomplete", "status")
	c.expectOutput("equal", "resync", "public."+c.from[0])
	c.expectDifferences("0")
	if got := c.state(t, "copy", "running").GetPipeline().GetIncomplete(); len(got) > 0 {
		t.Errorf("the results are incomplete: %v", got)
	}
	c.applyScript("--backfill", "--no-wait") // which a recorded loss prevents
}

func TestAMirrorReportsAStaleSinkTableAndRecoversFromLostOutput(t *testing.T) {
	c := newCDCCopy(t)
	defer c.close()
	c.from, c.to = []string{"resync_from.t"}, []string{"resync_to.t"}
	c.exec(`DROP SCHEMA IF EXISTS resync_from, resync_to CASCADE;
CREATE SCHEMA resync_from CREATE TABLE t (id int PRIMARY KEY, v int);
CREATE SCHEMA resync_to CREATE VIEW t AS SELECT 1 AS id;
INSERT INTO resync_from.t VALUES (1, 1)`)
	c.script += "CREATE DATABASE db.resync_to AS DATABASE db.resync_from INCLUDING ALL TABLES WITH ('on_data_lost' = 'resync')"
	c.applyScript()
	for ctx := within(t, patience); !strings.Contains(c.mustWeir(t, "", "pipeline", "status", "copy"), "weir pipeline resync copy t"); {
		if pause(ctx, pollEvery) != nil {
			c.expectOutput("weir pipeline resync copy t", "status")
		}
	}
	c.exec("DROP VIEW resync_to.t")
	c.expectOutput("resynced 1 table", "resync", "t")
	c.expectDifferences("0")
	c.loseOutput("resync_to.weir_checkpoints")
	c.awaitValue(c.differences(), "0")
}
