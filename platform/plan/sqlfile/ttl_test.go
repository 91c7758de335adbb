package sqlfile_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestUnchangedUpsertsAreForwardedIfStateExpires(t *testing.T) {
	const (
		table = "CREATE TABLE t (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');"
		ttl   = "SET 'table.exec.state.ttl' = '1 h';"
		view  = "CREATE MATERIALIZED VIEW v AS SELECT * FROM t"
	)
	for script, want := range map[string]bool{
		view:       false,
		ttl + view: true,
		"SELECT /*+ STATE_TTL('t' = '1 h') */ v, COUNT(*) FROM t GROUP BY v": true,
	} {
		_, o, found := graphOf(t, inexact+table+script, 1).Operator("table.t")
		var c changelognormalize.Config
		if !found || json.Unmarshal(o.Config, &c) != nil || c.ForwardUnchanged != want {
			t.Errorf("%s: operator %+v, want ForwardUnchanged = %t", script, o, want)
		}
	}
}

// operatorConfig returns the configuration of the only operator of a kind in a script.
func operatorConfig[C any](t *testing.T, script, kind string) (c C) {
	t.Helper()
	found := 0
	for _, stage := range graphOf(t, script, 1).Stages {
		for _, o := range stage.Operators {
			if o.Kind == kind && json.Unmarshal(o.Config, &c) == nil {
				found++
			}
		}
	}
	if found != 1 {
		t.Fatalf("%s: found %d operators of kind %s, want 1", script, found, kind)
	}
	return c
}

const ttlTables = inexact + `SET 'table.exec.state.ttl' = '1 s';
CREATE TABLE e (id INT, v INT) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json');
CREATE TABLE u (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'u', 'format' = 'json');
CREATE TABLE o (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'json');`

func TestTheRowsOfASinkKeyExpireWithTheStateBeforeThem(t *testing.T) {
	for query, want := range map[string]int64{
		"SELECT id / 2, MAX(v) FROM e GROUP BY id":                                   1000,
		"SELECT /*+ STATE_TTL('e' = '5 s') */ id / 2, MAX(v) FROM e GROUP BY id":     5000,
		"SELECT /*+ STATE_TTL('e' = '5 s') */ u.id, e.v FROM u JOIN e ON u.v = e.id": 5000,
		"SELECT e.id, u.v FROM e LEFT JOIN u ON e.v = u.id":                          1000,
		"SELECT u.id, e.v FROM u LEFT JOIN e ON u.v = e.id":                          0,
		"SELECT id, x FROM u JOIN (VALUES (1), (2)) AS c(x) ON v = x":                0,
		"SELECT id / 2, v FROM u":                                                    0,
	} {
		c := operatorConfig[rank.Config](t, ttlTables+"INSERT INTO o "+query, rank.Kind)
		if c.TTLMs != want || !c.ForwardsDeletes {
			t.Errorf("%s: got %+v, want a TTL of %d ms", query, c, want)
		}
	}
}

func TestTheBoundedInputOfAStreamingJoinDoesNotExpire(t *testing.T) {
	const join = " v FROM e LEFT JOIN (VALUES (1), (2)) AS c(x) ON id = x"
	for query, want := range map[string][2]int64{
		"SELECT" + join: {1000, 0},
		"SELECT /*+ STATE_TTL('c' = '5 s') */" + join: {1000, 5000},
		"SELECT e.v FROM e JOIN u ON e.id = u.id":     {1000, 0},
	} {
		if got := operatorConfig[equijoin.Config](t, ttlTables+query, equijoin.Kind).TTLMs; got != want {
			t.Errorf("%s: got the TTLs %v, want %v", query, got, want)
		}
	}
}

// expiringOperators lists the kinds of the operators whose state expires, with their TTLs in seconds.
func expiringOperators(t *testing.T, script string) string {
	t.Helper()
	var found []string
	for _, o := range graphOf(t, script, 1).Operators() {
		if at := slices.IndexFunc(o.State, func(s jobgraph.State) bool { return s.TTLMs > 0 }); at >= 0 {
			found = append(found, fmt.Sprint(o.Kind, ":", o.State[at].TTLMs/1000))
		}
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

func TestStateThatTablesBoundDoesNotExpire(t *testing.T) {
	const view = "CREATE MATERIALIZED VIEW m AS "
	for query, want := range map[string]string{
		view + "SELECT v, SUM(id) AS s FROM u WHERE id > 0 GROUP BY ROLLUP (v)":                         "view:1",
		view + "SELECT COUNT(*) AS n FROM u a FULL JOIN u b ON a.v = b.id WHERE a.v < UNIX_TIMESTAMP()": "view:1",
		view + "SELECT id, SUM(v) OVER (ORDER BY id) AS s FROM (SELECT * FROM u ORDER BY v LIMIT 3)":    "view:1",
		view + "SELECT v FROM u UNION SELECT v FROM o WHERE id NOT IN (SELECT v FROM u)":                "view:1",
		"INSERT INTO o SELECT v / 2, MAX(id) FROM u GROUP BY v":                                         "",
		view + "SELECT v FROM u UNION SELECT v FROM e":                                                  "group:1 view:1",
		view + "SELECT DISTINCT v FROM TO_CHANGELOG(TABLE u)":                                           "group:1 view:1",
		view + "SELECT /*+ STATE_TTL('u' = '5 s') */ v FROM u GROUP BY v":                               "group:5 view:1",
	} {
		if got := expiringOperators(t, ttlTables+query); got != want {
			t.Errorf("%s: the state of %q expires, want %q", query, got, want)
		}
	}
}

func TestEachViewHasItsOwnTTL(t *testing.T) {
	const counts = " AS SELECT v, COUNT(*) AS n FROM e GROUP BY v;"
	for second, want := range map[string]string{
		"CREATE MATERIALIZED VIEW b WITH ('state.ttl' = '5 s')" + counts:                    "group:1 group:5 view:1 view:5",
		"SET 'table.exec.state.ttl' = '5 s'; CREATE MATERIALIZED VIEW b" + counts:           "group:1 group:5 view:1 view:5",
		"CREATE MATERIALIZED VIEW b WITH ('state.ttl' = '0')" + counts:                      "group:1 view:1",
		"CREATE MATERIALIZED VIEW b WITH ('state.ttl' = '5 s') AS SELECT DISTINCT v FROM u": "group:1 view:1 view:5",
	} {
		if got := expiringOperators(t, ttlTables+"CREATE MATERIALIZED VIEW a"+counts+second); got != want {
			t.Errorf("%s: the state of %q expires, want %q", second, got, want)
		}
	}
}

func TestAViewKeepsItsStateIfOneWithAnotherTTLIsAdded(t *testing.T) {
	const counts = " AS SELECT id, COUNT(*) AS n FROM log GROUP BY id"
	kept := "CREATE MATERIALIZED VIEW a" + counts
	added := "CREATE MATERIALIZED VIEW b WITH ('state.ttl' = '5 s')" + counts
	was, _ := planView(t, "SELECT * FROM orders;"+kept, revised{})
	now, _ := planView(t, "SELECT * FROM orders;"+added+";"+kept, revised{before: was})
	for _, o := range was.Operators() {
		if _, same, found := now.Operator(o.ID); len(o.State) > 0 && (!found || same.State[0].TTLMs != 0) {
			t.Errorf("operator %s has become %+v", o.ID, same)
		}
	}
}
