package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// cdcCopy is a server whose pipeline "copy" copies PostgreSQL tables with the columns id and v.
type cdcCopy struct {
	*world
	t        *testing.T
	db       *postgrestest.Server
	from, to []string
	script   string
	// slots is a FROM clause with the replication slots of this test.
	slots string
}

// newCDCCopy creates a pair of tables for each row count.
func newCDCCopy(t *testing.T, rows ...int) *cdcCopy {
	c := &cdcCopy{t: t, db: postgrestest.Shared(t)}
	c.script = fmt.Sprintf("SET 'pipeline.name' = 'copy'; CREATE CATALOG db WITH ('type' = 'postgres', 'url' = '%s', 'username' = '%s', 'password' = '${secret:db}');\n", c.db.URL(), postgrestest.Admin)
	for _, n := range rows {
		from, to := c.db.Table(t, "id int PRIMARY KEY, v int"), c.db.Table(t, "id int PRIMARY KEY, v int")
		c.from, c.to = append(c.from, from), append(c.to, to)
		c.exec("INSERT INTO %s SELECT i, i FROM generate_series(1, %d) i", from, n)
		c.script += fmt.Sprintf("INSERT INTO db.%s SELECT * FROM db.%s;\n", to, from)
	}
	others := c.db.Rows(t, "SELECT COALESCE(string_agg(slot_name, ','), '') FROM pg_replication_slots")[0]
	c.slots = "pg_replication_slots WHERE slot_name::text <> ALL (string_to_array('" + others + "', ','))"
	c.world = alone(t)
	c.mustWeir(t, postgrestest.Password, "secret", "set", "db")
	return c
}

// close must be deferred, because the database is queried with the test's context.
func (c *cdcCopy) close() {
	c.process.Kill()
	c.dropSlots()
}

func (c *cdcCopy) exec(format string, args ...any) { c.db.Exec(c.t, fmt.Sprintf(format, args...)) }

func (c *cdcCopy) applyScript(flags ...string) {
	c.t.Helper()
	c.mustWeir(c.t, c.script, append([]string{"pipeline", "apply", "-"}, flags...)...)
}

func (c *cdcCopy) awaitValue(query, want string) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); c.db.Rows(c.t, query)[0] != want; time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			c.t.Fatalf("%s: got %s, want %s", query, c.db.Rows(c.t, query), want)
		}
	}
}

// differences returns a query that counts the keys whose copy differs.
func (c *cdcCopy) differences() string {
	var counts []string
	for i := range c.from {
		counts = append(counts, fmt.Sprintf("(SELECT count(*) FROM %s a FULL JOIN %s b USING (id) WHERE a::text IS DISTINCT FROM b::text)", c.from[i], c.to[i]))
	}
	return "SELECT " + strings.Join(counts, " + ")
}

func (c *cdcCopy) dropSlots() {
	c.awaitValue("SELECT count(*) FROM "+c.slots+" AND active", "0")
	c.exec("SELECT pg_drop_replication_slot(slot_name) FROM %s", c.slots)
}

// whileStopped calls change between a stop and a resume of the pipeline.
func (c *cdcCopy) whileStopped(change func()) {
	c.mustWeir(c.t, "", "pipeline", "stop", "copy")
	change()
	c.mustWeir(c.t, "", "pipeline", "resume", "copy")
}

// startAfterKill waits until a failpoint has killed the server, and starts it again.
func (c *cdcCopy) startAfterKill(env ...string) {
	c.t.Helper()
	select {
	case <-c.process.Ended():
	case <-time.After(patience):
		c.t.Fatal("the failpoint was not reached")
	}
	process, err := c.setup.Start(c.t.Context(), env...)
	if process == nil {
		c.t.Fatal(err)
	}
	c.process = process
}

// The slot is lost and a column is renamed. The server is killed when the original has stopped for the cutover, and again
// when the difference is emitted but not committed. The changelog reveals a row that is lost or repeated.
func TestABackfillOfAFailedCDCPipelineWritesTheDifferenceThroughKills(t *testing.T) {
	const changes = "CREATE TABLE changes (id INT) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'changelog-json');"
	c := newCDCCopy(t, 10_000, 3) // several fetches of stored rows
	defer c.close()
	c.topic(t, "changes", 1)
	c.script = "SET 'parallelism.default' = '2';" + c.script + changes + "INSERT INTO changes SELECT id FROM db." + c.from[0]
	c.applyScript()
	c.awaitValue(c.differences(), "0")
	c.whileStopped(func() {
		c.dropSlots()
		c.exec("DELETE FROM %s WHERE id > 100; UPDATE %[1]s SET v = 0 WHERE id = 1; INSERT INTO %[1]s VALUES (0, 0)", c.from[0])
		c.exec("ALTER TABLE %s RENAME v TO w; ALTER TABLE %s RENAME v TO w; DELETE FROM %[1]s WHERE id = 2", c.from[1], c.to[1])
	})
	c.state(t, "copy", "failed")
	c.restart(t, failpoint.EnvVar+"="+failpoint.WayMade+":1:kill")
	c.applyScript("--backfill", "--no-wait")
	c.startAfterKill(failpoint.EnvVar + "=" + failpoint.DifferenceEmitted + ":1:kill")
	c.exec("DELETE FROM %s WHERE id = 100", c.from[0])
	c.startAfterKill()
	c.awaitValue(c.differences(), "0")
	c.awaitCSV(t, changes+"SELECT COUNT(*), SUM(id) FROM changes", "100,4950")
}

func TestThePreviousQueryOfABackfillUsesOneSlot(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := newCDCCopy(t, 1, 1, 1)
	defer c.close()
	c.applyScript()
	c.awaitValue(c.differences(), "0")
	c.whileStopped(func() { // which delays the cutover
		for i := range c.from {
			c.exec("ALTER TABLE %s ADD w int; ALTER TABLE %s ADD w int; UPDATE %[1]s SET w = 1", c.from[i], c.to[i])
		}
		c.applyScript("--backfill", "--no-wait")
		c.state(t, "copy-next", "running")
		c.awaitValue("SELECT count(*) FROM "+c.slots, "3")
	})
	c.awaitValue(c.differences(), "0")
	c.awaitValue("SELECT count(*) FROM "+c.slots, "1")
}
