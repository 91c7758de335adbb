package mirrortargets

import (
	"crypto/rand"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

var orders, items = table("orders", "1 id int32", "2 v utf8?"), table("items", "3 id int32", "4 v float64?")

func TestNamesDoNotCollide(t *testing.T) {
	long, names := strings.Repeat("x", 63), map[string]bool{}
	for _, table := range []string{"a_b", "a.b", "aäb", mirrortarget.Name("", "a.b", 63), long, long[1:] + "y"} {
		name := mirrortarget.Name("s-", table, 63)
		if names[name] || len(name) > 63 {
			t.Errorf("table %s has the name %s", table, name)
		}
		names[name] = true
	}
}

func TestSweepsSpanPagesAndKeysCanChange(t *testing.T) {
	eachDestination(t, func(t *testing.T, j *job) {
		var rows []operatortest.Row
		for id := range 2048 {
			rows = append(rows, row(id, "a"))
		}
		j.snapshot(orders, rows...)
		j.commit()
		wider := table("orders", "1 id int64", "2 v utf8?")
		j.snapshot(wider, row(1500, "b"), row(1<<40, "c"))
		j.commit()
		j.expect(wider, row(1500, "b"), row(1<<40, "c"))
		retyped := table("orders", "1 id utf8", "2 v utf8?")
		j.snapshot(retyped, row("1500", "d"), row("x", "e"))
		if j.commit(); j.kind == "iceberg" { // a log still contains the earlier type
			j.expect(retyped, row("1500", "d"), row("x", "e"))
		}
	})
}

func TestADeletedDestinationStopsOnlyItsTable(t *testing.T) {
	eachDestination(t, func(t *testing.T, j *job) {
		j.snapshot(orders, row(1, "a"))
		j.snapshot(items, row(1, 1.5))
		j.commit()
		j.send(mirror.Change, orders, row(2, "b"))
		j.send(mirror.Change, items, row(1, math.Inf(1)))
		pending := j.prepare()
		j.remove("orders")
		j.publish(pending)
		for range 2 { // the first restart restores a checkpoint that precedes the failure
			if stale := j.stale(); len(stale) != 1 || stale["orders"] == "" {
				t.Fatalf("the stale tables are %v", stale)
			}
			j.restart()
			j.send(mirror.Change, orders, row(2, nil).As(batch.Delete))
			j.commit()
		}
		j.expect(items, row(1, math.Inf(1)))
		j.keys.Clock += (48 * time.Hour).Microseconds()
		j.send(mirror.Change, orders, row(3, "c"))
		j.snapshot(orders, row(1, "a"), row(3, "c"))
		j.commit()
		if j.expect(orders, row(1, "a"), row(3, "c")); len(j.stale()) > 0 {
			t.Errorf("the stale tables are %v", j.stale())
		}
	})
}

func TestAResyncRepairsLostOutput(t *testing.T) {
	eachDestination(t, func(t *testing.T, j *job) {
		j.snapshot(orders, row(1, "a"), row(2, "a"))
		j.commit()
		j.send(mirror.Change, orders, row(1, "b"), row(2, nil).As(batch.Delete))
		j.prepare()
		j.send(mirror.Change, orders, row(3, "c"))
		if j.commit(); j.kind == "iceberg" && len(j.stale()) == 0 {
			t.Error("the gap was not detected")
		}
		j.snapshot(orders, row(1, "b"), row(3, "c"))
		j.commit()
		j.expect(orders, row(1, "b"), row(3, "c"))

		j.keys.Clock += (7 * time.Hour).Microseconds()
		j.send(mirror.Change, orders, row(3, "d"))
		clear(j.written)
		if j.send(mirror.Mark, orders); j.written["orders"] > 0 {
			t.Error("an expired delete was repeated")
		}
	})
}

func TestAResyncDoesNotKeepRowsWhoseDeletesHaveExpired(t *testing.T) {
	for _, c := range []struct{ lacksDelete, changesKey bool }{{true, false}, {false, false}, {true, true}} {
		lacksDelete := c.lacksDelete
		eachDestination(t, func(t *testing.T, j *job) {
			before := orders
			if c.changesKey {
				before = table("orders", "1 id int32", "2 v utf8")
			}
			j.snapshot(before, row(1, "a"), row(2, "a"))
			j.commit()
			if c.changesKey {
				j.snapshot(orders, row(1, "a"))
			} else {
				j.send(mirror.Change, orders, row(2, nil).As(batch.Delete))
			}
			if deleted := j.prepare(); !lacksDelete {
				j.publish(deleted)
			}
			if !c.changesKey {
				j.keys.Clock += (7 * time.Hour).Microseconds()
			}
			j.send(mirror.Change, orders, row(1, "b"))
			lost := j.prepare()
			j.restart()
			var reason string
			if detector := connector.SinkHooksOf(j.out).Rollbacks; detector != nil {
				err, _ := errors.AsType[*connector.OutputLost](detector.CheckMarks(t.Context(), lost.Marks))
				reason = err.Irreparable
			} else {
				j.snapshot(orders, row(1, "b"))
				j.commit()
				reason = j.stale()["orders"]
			}
			if strings.Contains(reason, "would keep deleted rows") != lacksDelete {
				t.Fatalf("got the reason %q, and the delete is missing: %t", reason, lacksDelete)
			}
			if lacksDelete {
				j.remove("orders")
				j.restart()
			}
			j.snapshot(orders, row(1, "b"))
			j.commit()
			j.expect(orders, row(1, "b"))
		})
	}
}

func TestALargeRowCostsOneDeadLetter(t *testing.T) {
	large := strings.Repeat(rand.Text(), 400_000)
	for _, open := range []func(*testing.T) destination{inTopics, inKafka} {
		j := start(t, open(t))
		j.snapshot(orders, row(1, "a"), row(2, large), row(3, "c"))
		j.commit()
		if !slices.Equal(j.rejected, []string{`orders {"id":2`}) {
			t.Fatalf("%s rejected %q", j.kind, j.rejected)
		}
		j.expect(orders, row(1, "a"), row(3, "c"))
	}
}

func TestATopicBeyondTheLimitStopsOnlyItsTable(t *testing.T) {
	j := start(t, inTopics(t))
	j.snapshot(table("forbidden", "9 id int32"), row(1))
	j.snapshot(orders, row(1, "a"))
	j.commitWithKill(failpoint.SinkAckLost, 1)
	if j.expect(orders, row(1, "a")); j.stale()["forbidden"] == "" {
		t.Errorf("the stale tables are %v", j.stale())
	}
}

func TestIcebergFollowsColumnsAndOnDrop(t *testing.T) {
	for _, policy := range []string{"keep", "drop", "stop"} {
		to := inIceberg(t)
		to.sink["on_drop"], to.sink["commit_interval"] = policy, "1h"
		j := start(t, to)
		j.snapshot(table("t", "1 id int32", "2 a utf8?", "3 b int32?"), row(1, "x", 7))
		j.commit() // only the writer's state contains the events
		to.sink["commit_interval"] = "0s"
		j.restart()
		swapped := table("t", "1 nr int64", "2 b utf8?", "3 a int64?", "4 c list<utf8?>?")
		j.send(mirror.Mark, swapped)
		j.commitWithKill(failpoint.SinkAckLost, 3)
		j.expect(swapped, row(1, "x", 7, nil))

		replaced := table("t", "1 nr int64", "5 b utf8?")
		j.send(mirror.Mark, replaced)
		j.send(mirror.Change, replaced, row(2, "y"))
		j.commitWithKill(failpoint.SinkAckLost, 1)
		if stopped := len(j.stale()) > 0; stopped != (policy == "stop") {
			t.Fatalf("%s: the stale tables are %v", policy, j.stale())
		}
		j.send(mirror.Drop, replaced)
		switch j.commit(); policy {
		case "stop":
			j.expect(swapped, row(1, "x", 7, nil))
		case "drop":
			j.expect(replaced)
		default:
			j.expect(table("t", "1 nr int64", "2 b_dropped_2 utf8?", "5 b utf8?"), row(1, "x", nil), row(2, nil, "y"))
		}
	}
}

func TestANewMirrorDoesNotWriteToADestinationWithUnknownRows(t *testing.T) {
	eachDestination(t, func(t *testing.T, j *job) {
		j.snapshot(orders, row(1, "lost"))
		j.restart() // before the first checkpoint
		for _, successor := range []string{"from-savepoint", "from-next-savepoint", "new"} {
			j.snapshot(orders, row(1, j.pipeline), row(2, "a"))
			j.send(mirror.Drop, orders)
			j.commitWithKill(failpoint.SinkAckLost, 1)
			j.expect(orders, row(1, j.pipeline), row(2, "a"))
			j.pipeline, j.marks = successor, nil
			j.restart()
		}
		j.segments, j.saved = nil, nil
		j.restart()
		for range 2 {
			j.snapshot(orders, row(1, "b"))
			j.send(mirror.Truncate, orders)
			if j.commitWithKill(failpoint.SinkAckLost, 1); !strings.Contains(j.stale()["orders"], "has not written") {
				t.Fatalf("the stale tables are %v", j.stale())
			}
		}
		j.expect(orders, row(1, "from-next-savepoint"), row(2, "a"))
		j.remove("orders")
		j.snapshot(orders, row(1, "b"))
		j.commit()
		if j.expect(orders, row(1, "b")); len(j.stale()) > 0 {
			t.Errorf("the stale tables are %v", j.stale())
		}
	})
}
