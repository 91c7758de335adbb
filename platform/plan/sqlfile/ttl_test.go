package sqlfile_test

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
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
		"SET 'pipeline.plan-version' = '1';" + ttl + view:                    false,
		"SELECT /*+ STATE_TTL('t' = '1 h') */ v, COUNT(*) FROM t GROUP BY v": true,
	} {
		_, o, found := graphOf(t, table+script, 1).Operator("table.t")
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

const ttlTables = `SET 'table.exec.state.ttl' = '1 s';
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
		"SELECT /*+ STATE_TTL('c' = '5 s') */" + join:      {1000, 5000},
		"SET 'pipeline.plan-version' = '1'; SELECT" + join: {1000, 1000},
		"SELECT e.v FROM e JOIN u ON e.id = u.id":          {1000, 1000},
	} {
		if got := operatorConfig[equijoin.Config](t, ttlTables+query, equijoin.Kind).TTLMs; got != want {
			t.Errorf("%s: got the TTLs %v, want %v", query, got, want)
		}
	}
}
