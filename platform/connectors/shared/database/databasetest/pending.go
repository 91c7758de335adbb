package databasetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
)

// ConflictTimeout is that of the sinks in PendingRows.
const ConflictTimeout = time.Hour

// pendingGroup is a commit group that owns pending rows, and is killed at random.
type pendingGroup struct {
	*group
	t        *testing.T
	random   *rand.Rand
	sink     func(table string) connector.Sink
	rejected []string // the reasons, from committed transactions
}

func newPendingGroup(t *testing.T, s Server, sink func(table string) connector.Sink, tables ...string) *pendingGroup {
	g := &pendingGroup{group: &group{server: s, tables: tables}, t: t, sink: sink, random: rand.New(rand.NewPCG(testseed.Next(t), 0))}
	g.restart(true)
	return g
}

func (g *pendingGroup) restart(first bool) {
	for _, s := range g.sinks {
		_ = s.Close()
	}
	next := newGroup(g.t, g.server, g.sink, g.tables...)
	g.sinks, g.writers = next.sinks, next.writers
	for _, s := range g.sinks {
		if _, err := connector.SinkHooksOf(s).Pending.OwnPending(g.t.Context(), "p", first); err != nil {
			g.t.Fatal(err)
		}
	}
}

// survive repeats a transaction with new sinks until it is not killed before or after its commit.
func (g *pendingGroup) survive(members []connector.GroupMember, transact func() error) {
	g.t.Helper()
	errKilled := errors.New("killed")
	for {
		var rejected []string
		for i := range members {
			members[i].Sink, members[i].Pending = g.sinks[i], func() {}
			members[i].Reject = func(r *connector.Refused) error {
				for _, row := range r.Rows {
					rejected = append(rejected, row.Why.Error())
				}
				return nil
			}
		}
		at := [10]string{failpoint.SinkChunkPublished, failpoint.SinkAckLost}[g.random.IntN(10)]
		disarm := failpoint.Arm(at, 1, func() error { return errKilled })
		err := transact()
		if disarm(); err == nil || at == failpoint.SinkAckLost {
			g.rejected = append(g.rejected, rejected...)
		}
		if err == nil {
			return
		}
		if !errors.Is(err, errKilled) {
			g.t.Fatal(err)
		}
		g.restart(false)
	}
}

// publish commits a checkpoint with the changes of each table.
func (g *pendingGroup) publish(changes ...string) {
	g.t.Helper()
	lists := make([][]string, len(changes))
	for i := range changes {
		lists[i] = strings.Fields(changes[i])
	}
	members := g.spill(g.t, lists, 1+g.random.IntN(20))
	g.survive(members, func() error { return connector.SinkHooksOf(g.sinks[0]).PublishGroup(g.t.Context(), members) })
}

// retry makes a pass, and returns the number of rows that remain.
func (g *pendingGroup) retry(pass connector.RetryPass) (remaining int) {
	g.t.Helper()
	for members := make([]connector.GroupMember, len(g.sinks)); !pass.Done; {
		g.survive(members, func() error {
			return connector.SinkHooksOf(g.sinks[0]).Pending.RetryPending(g.t.Context(), members, &pass)
		})
	}
	for _, m := range pass.Members {
		remaining += m.Remaining
	}
	return remaining
}

// expect retries for as long as that writes rows, and compares the outcome.
func (g *pendingGroup) expect(name, want string, pending, rejected int) {
	g.t.Helper()
	before, remaining := 0, g.retry(connector.RetryPass{})
	for remaining != before {
		before, remaining = remaining, g.retry(connector.RetryPass{})
	}
	if got := g.rows(g.t); got != want || remaining != pending || len(g.rejected) != rejected {
		g.t.Fatalf("%s: got %.200s, %d pending and rejected %q; want %.200s, %d and %d", name, got, remaining, g.rejected, want, pending, rejected)
	}
	g.rejected = nil
}

// PendingRows checks that tables converge although rows arrive in other checkpoints than the rows that they depend on. The
// sink function returns a grouped sink with ConflictTimeout.
func PendingRows(t *testing.T, s Server, sink func(table string, key ...string) connector.Sink) {
	t.Helper()
	keyed := func(table string) connector.Sink { return sink(table, "n") }
	t.Run("delayed keys", func(t *testing.T) { delayedKeys(t, s, keyed) })
	t.Run("cascades and expiry", func(t *testing.T) { cascadesAndExpiry(t, s, keyed) })
	t.Run("another key", func(t *testing.T) {
		table := s.Table(t, "n bigint PRIMARY KEY, s varchar(9) NOT NULL UNIQUE")
		g := newPendingGroup(t, s, keyed, table)
		g.publish("1:a")
		g.publish("2:a")
		g.sink = func(table string) connector.Sink { return sink(table, "s") }
		g.restart(false)
		g.publish("3:a")
		g.expect("the pending row overwrites no newer row", "3 a", 1, 0)
		g.retry(connector.RetryPass{Final: true, Expire: true})
		g.expect("it expires", "3 a", 0, 1)
	})
	t.Run("appended rows in several pages", func(t *testing.T) {
		parent := s.Table(t, "n bigint PRIMARY KEY, s text")
		child := s.Table(t, "n bigint, s text, FOREIGN KEY (n) REFERENCES "+parent+" (n)")
		g := newPendingGroup(t, s, func(table string) connector.Sink { return sink(table) }, parent, child)
		incompressible := make([]byte, 60_000)
		for i := range incompressible {
			incompressible[i] = byte('a' + g.random.IntN(26))
		}
		const copies = 56
		g.publish("", strings.Repeat("1:"+string(incompressible)+" ", copies)+"2:b 2:b")
		g.publish("1:a", "")
		g.expect("equal rows", "1 a;"+strings.Repeat(",1 "+string(incompressible), copies)[1:], 2, 0)
	})
}

// delayedKeys delivers a valid history in which only the changes of each key keep their order.
func delayedKeys(t *testing.T, s Server, sink func(table string) connector.Sink) {
	tables := []string{s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL UNIQUE")}
	for i := range 2 {
		tables = append(tables, s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL, FOREIGN KEY (s) REFERENCES "+tables[i]+" (n)"))
	}
	g := newPendingGroup(t, s, sink, tables...)
	f := &family{random: g.random, rows: [3]map[int]int{{}, {}, {}}}
	for range 6 {
		f.log = [3][]string{}
		for range 40 {
			f.change()
		}
		var checkpoints [4][3]string
		for table, log := range f.log {
			arrival := map[string]int{}
			for _, change := range log {
				if key, value, _ := strings.Cut(strings.TrimPrefix(change, "-"), ":"); value != "invalid" {
					arrival[key] = max(arrival[key], g.random.IntN(len(checkpoints)))
					checkpoints[arrival[key]][table] += " " + change
				}
			}
		}
		before := g.rows(t)
		for _, changes := range checkpoints {
			if g.publish(changes[:]...); g.random.IntN(3) == 0 {
				g.retry(connector.RetryPass{})
			}
		}
		want, _ := f.want()
		g.expect(fmt.Sprintf("%q after %s", checkpoints, before), want, 0, 0)
	}
}

func cascadesAndExpiry(t *testing.T, s Server, sink func(table string) connector.Sink) {
	tables := []string{s.Table(t, "n bigint PRIMARY KEY, s bigint")}
	for i := range 2 {
		tables = append(tables, s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL, FOREIGN KEY (s) REFERENCES "+tables[i]+" (n) ON DELETE CASCADE"))
	}
	g := newPendingGroup(t, s, sink, tables...)
	g.publish("1:0", "5:1", "7:5")
	g.publish("", "5:2", "")
	g.publish("-1", "", "")
	g.expect("a cascade waits for a pending child", "1 0;5 1;7 5", 2, 0)
	g.publish("2:0", "6:9", "")
	const rows = "2 0;5 2;7 5"
	g.expect("the child moves, and an orphan arrives", rows, 1, 0)

	later := time.Now().Add(2 * ConflictTimeout)
	g.retry(connector.RetryPass{Expire: true, Now: time.Now(), Uptime: time.Hour})
	g.retry(connector.RetryPass{Expire: true, Now: later})
	g.expect("nothing expires early, or right after a restart", rows, 1, 0)
	g.retry(connector.RetryPass{Expire: true, Now: later, Uptime: time.Hour})
	g.expect("the orphan expires", rows, 0, 1)

	g.publish("", "6:9", "")
	g.restart(true)
	g.expect("a new pipeline inherits nothing", rows, 0, 0)
}

// PendingRowsWithoutPrivileges checks that conflicts are dead letters unless the user can write the pending table. The sink
// function is as in PendingRows, for a user whose checkpoint table is marks. It must exist, and its pending table must not.
func PendingRowsWithoutPrivileges(t *testing.T, s Server, user, marks string, sink func(table string) connector.Sink) {
	t.Helper()
	table := s.Table(t, "n bigint PRIMARY KEY, s bigint UNIQUE")
	grant := func(privileges, table string) { s.Exec(t, "GRANT "+privileges+" ON "+table+" TO "+user) }
	grant("SELECT, INSERT, UPDATE, DELETE", table)
	grant("SELECT, INSERT, UPDATE", marks)
	g := newPendingGroup(t, s, sink, table)
	g.publish("1:1")
	g.publish("2:1")
	g.expect("no table", "1 1", 0, 1)
	s.Exec(t, "CREATE TABLE "+marks+"_pending (owner varchar(32), id varchar(32), since bigint, is_delete boolean, chunk text, PRIMARY KEY (owner, id))")
	grant("SELECT, INSERT, UPDATE", marks+"_pending")
	g.publish("2:1")
	g.expect("no DELETE", "1 1", 0, 1)
	grant("DELETE", marks+"_pending")
	g.publish("2:1")
	g.publish("1:2")
	g.expect("all privileges", "1 2,2 1", 0, 0)
}
