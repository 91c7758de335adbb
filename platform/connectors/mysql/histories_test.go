package mysql

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

var historyCount = flag.Int("histories", 8, "the number of generated histories for each kind of position")

// logEntry is a transaction, or the start of a new binlog file if it has no SQL.
type logEntry struct {
	sql      string
	time     int // unique
	origin   int // a server; 0 is the real one
	number   int // within its origin in MySQL, and within its domain in MariaDB
	errant   bool
	captured bool

	read, beforeSnapshot bool
}

// history is a model of a database that fails over and is restored. One real server plays all parts: the history
// resets its binlog, and replays the surviving transactions with their GTIDs and timestamps.
type history struct {
	*testing.T
	*rand.Rand
	db    *mysqltest.Server
	uuid  string // empty without MySQL's GTIDs
	log   []logEntry
	clock int

	primary, servers int
	// mayFail is set if the source has read a transaction that was lost, and that changed the table or cannot be told from one that did.
	mayFail bool
	// mayResnapshot is set if a failover has lost anything that the source has read.
	mayResnapshot bool
	// reusesUnread is set once GTIDs from before a snapshot can reappear, which causes further snapshots.
	reusesUnread bool
}

// The output must equal the table, unless the source reports data_lost. It may report that only if a change of the
// table was lost, or if the database went back to before a snapshot and reuses the positions.
func TestGeneratedFailoversAndRestores(t *testing.T) {
	db := mysqltest.New(t)
	db.Exec(t, "CREATE TABLE captured (n bigint PRIMARY KEY, v bigint); CREATE TABLE other LIKE captured")
	if db.Maria() { // RESET MASTER waits until InnoDB has flushed its log
		db.Exec(t, "SET GLOBAL innodb_flush_log_at_trx_commit = 1")
	}
	run := func(uuid string) {
		for range *historyCount {
			seed := testseed.Next(t)
			t.Run(fmt.Sprintf("uuid=%t,seed=%d", uuid != "", seed), func(t *testing.T) {
				h := &history{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), db: db, uuid: uuid}
				h.run()
			})
		}
	}
	if !db.Maria() && db.Rows(t, "SELECT @@gtid_mode")[0] == "ON" {
		run(db.Rows(t, "SELECT @@server_uuid")[0])
		db.Exec(t, "SET GLOBAL gtid_mode = ON_PERMISSIVE; SET GLOBAL gtid_mode = OFF_PERMISSIVE; SET GLOBAL gtid_mode = OFF")
	}
	run("")
}

func (h *history) run() {
	h.log = []logEntry{{}}
	if h.uuid != "" && h.IntN(2) == 0 { // the source reads from a replica
		h.primary, h.servers = 1, 1
	}
	h.replay()
	h.write(false, h.IntN(2) == 0)
	h.writeSome()
	at := server(h)
	at.Port = h.db.Port
	r := databasetest.NewLogReplica(h.T, captureOf(h, CaptureConfig{Server: at, Table: "captured", Schema: databasetest.Balances}))
	h.mayResnapshot = true
	for round := 0; round < 6 && h.catchUp(r); round++ {
		if h.IntN(3) > 0 {
			if h.writeSome(); h.IntN(4) > 0 && !h.catchUp(r) {
				return
			}
		}
		if hasGTIDs := h.db.Maria() || h.uuid != ""; hasGTIDs && h.IntN(2) > 0 {
			h.failOver()
		} else {
			h.restore()
		}
		h.writeSome()
	}
}

// catchUp resumes the source, checks the result, stops the source, and reports whether it can continue.
func (h *history) catchUp(r *databasetest.LogReplica) bool {
	err := r.CatchUp()
	h.Logf("the source has reached %s: %v", r.Positions()[0], err)
	if err != nil {
		if !errors.As(err, new(*connector.DataLost)) || !h.mayFail {
			h.Errorf("nothing captured was lost, but the source failed: %v", err)
		}
		return false
	}
	if want := h.db.Rows(h, "SELECT n, v FROM captured"); !r.Equals(0, want) {
		h.Fatalf("the output is %v, but the table is %q", r.Tables[0], want)
	}
	for i := range h.log {
		h.log[i].read, h.log[i].beforeSnapshot = true, h.log[i].beforeSnapshot || h.mayResnapshot
	}
	h.mayFail, h.mayResnapshot = false, h.reusesUnread
	return true
}

// writeSome writes a few transactions. In half of the calls, none of them changes the table.
func (h *history) writeSome() {
	quiet := h.IntN(2) == 0
	for range h.IntN(5) {
		if h.IntN(8) == 0 {
			h.add(logEntry{})
		} else {
			h.write(h.IntN(5) == 0 && (h.db.Maria() || h.uuid != ""), !quiet && h.IntN(4) > 0)
		}
	}
}

// write commits a transaction. An errant one is not replicated, and has an origin and a key of its own.
func (h *history) write(errant, captured bool) {
	e, table, key := logEntry{origin: h.primary, errant: errant, captured: captured}, "other", h.IntN(4)
	if errant {
		h.servers++
		e.origin, key = h.servers, 100+h.servers
	}
	if e.captured {
		table = "captured"
	}
	e.sql = fmt.Sprintf("REPLACE INTO %s VALUES (%d, %d)", table, key, h.clock)
	if !errant && h.IntN(4) == 0 {
		e.sql += fmt.Sprintf("; DELETE FROM %s WHERE n = %d", table, (key+1)%4)
	}
	for _, earlier := range h.log {
		if earlier.origin == e.origin || h.db.Maria() && !errant && !earlier.errant {
			e.number = max(e.number, earlier.number)
		}
	}
	e.number++
	h.add(e)
}

func (h *history) add(e logEntry) {
	h.clock++
	e.time = h.clock
	h.log = append(h.log, e)
	h.Logf("%+v", e)
	h.db.Exec(h, h.statements(e, "FLUSH BINARY LOGS"))
}

// failOver promotes a replica that lags by a random amount and has no errant transactions.
func (h *history) failOver() {
	h.servers++
	h.primary = h.servers
	keep := max(2, len(h.log)-h.IntN(3))
	h.Logf("failover with %d entries", keep)
	h.lose(func(i int, e logEntry) bool { return i >= keep || e.errant }, h.db.Maria())
}

// restore returns the server to an earlier state. It then starts a new binlog file, and reuses the lost positions.
func (h *history) restore() {
	keep := max(2, len(h.log)-h.IntN(4))
	h.Logf("restore of %d entries", keep)
	h.lose(func(i int, _ logEntry) bool { return i >= keep }, true)
	h.add(logEntry{})
}

func (h *history) lose(lost func(int, logEntry) bool, reusesPositions bool) {
	var kept []logEntry
	for i, e := range h.log {
		if !lost(i, e) {
			kept = append(kept, e)
		} else if e.read {
			// The real server cannot hand its UUID over to a replica.
			h.mayFail = h.mayFail || e.captured || e.beforeSnapshot && (reusesPositions || e.origin == 0)
			h.mayResnapshot = h.mayResnapshot || e.errant || e.beforeSnapshot
			h.reusesUnread = h.reusesUnread || h.uuid != "" && reusesPositions && e.beforeSnapshot && e.sql != ""
		}
	}
	h.log = kept
	h.replay()
}

// replay gives the server exactly the transactions of the model.
func (h *history) replay() {
	h.db.EndDumps(h)
	reset := "RESET BINARY LOGS AND GTIDS"
	if h.db.Maria() {
		reset = "RESET MASTER"
	}
	all := []string{"SET sql_log_bin = 0; DELETE FROM captured; DELETE FROM other; SET sql_log_bin = 1", h.statements(h.log[0], reset)}
	for _, e := range h.log[1:] {
		all = append(all, h.statements(e, "FLUSH BINARY LOGS"))
	}
	h.db.Exec(h, strings.Join(all, "; "))
}

func (h *history) statements(e logEntry, newFile string) string {
	const epoch = 1_700_000_000
	sql := "BEGIN; " + e.sql + "; COMMIT"
	switch {
	case e.sql == "":
		sql = newFile
	case h.db.Maria():
		domain := 0
		if e.errant {
			domain = e.origin
		}
		sql = fmt.Sprintf("SET gtid_domain_id = %d, server_id = %d, gtid_seq_no = %d; %s", domain, e.origin+1, e.number, sql)
	case h.uuid != "":
		origin := h.uuid
		if e.origin > 0 {
			origin = fmt.Sprintf("aaaaaaaa-0000-0000-0000-%012d", e.origin)
		}
		sql = fmt.Sprintf("SET gtid_next = '%s:%d'; %s; SET gtid_next = AUTOMATIC", origin, e.number, sql)
	}
	return fmt.Sprintf("SET timestamp = %d; %s; SET timestamp = DEFAULT", epoch+e.time, sql)
}
