package server

import (
	"fmt"
	"math/rand/v2"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Statements edit a view, a view on it and two continuous inserts in a random order. After each edit and each record, all
// results equal a model.
func TestEditsOfAStackMatchAModel(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	const namespace = "shop"
	_, err := a.controller().raft.Propose(a.ctx, &catalog.CreateNamespace{At: 1, Name: namespace})
	a.check(err)
	run := func(want, format string, args ...any) {
		t.Helper()
		a.expectResponse("POST /v1/sql?after=now&namespace="+namespace, fmt.Sprintf(format, args...), want)
	}
	for name, format := range map[string]string{"input": "json", "scaled": "json", "exported": "changelog-json"} {
		_, err := a.controller().services.topics.Create(a.ctx, &weirv1.CreateTopicRequest{Namespace: namespace, Name: name, Partitions: 2})
		a.check(err)
		run("created", "CREATE TABLE %s (k INT, v INT) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = '%s')", name, format)
	}
	sum, column, factors := 0, 0, [3]int{1, 1, 1}
	base := func(options string) {
		run("200 ", "CREATE OR REPLACE MATERIALIZED VIEW base %s AS SELECT k, SUM(%d * v) AS s%d FROM input GROUP BY k", options, factors[0], column)
	}
	readers := func() {
		run("200 ", `CREATE OR REPLACE MATERIALIZED VIEW top AS SELECT SUM(%d * s%d) AS total FROM base;
			CREATE OR REPLACE PIPELINE export AS INSERT INTO exported SELECT k, %[1]d * s%[2]d FROM base`, factors[1], column)
	}
	scale := func() {
		run("200 ", "CREATE OR REPLACE PIPELINE scale CASCADE AS INSERT INTO scaled SELECT k, %d * v FROM input", factors[2])
		run("200 ", "CREATE OR REPLACE MATERIALIZED VIEW of_scaled FORCE AS SELECT SUM(v) AS total FROM scaled")
	}
	publish := func(value string) { a.expectResponse("POST /v1/topics/input?namespace="+namespace, value, "200 ") }
	edits := []func(){
		func() { factors[0]++; base("") },
		func() { factors[1]++; readers() },
		func() { factors[2]++; scale() },
		func() { // top moves to a view that lags
			run("created", "CREATE MATERIALIZED TABLE late FRESHNESS = INTERVAL '1' DAY AS SELECT SUM(v) AS v FROM input")
			a.awaitJobIn(namespace, "late", catalog.JobDormant)
			publish(`{"k":0,"v":1}`)
			sum++
			run("changed", "CREATE OR REPLACE MATERIALIZED VIEW top AS SELECT %d * v AS total FROM late", factors[0]*factors[1])
			a.expectResponse("POST /v1/sql?namespace="+namespace, "SELECT * FROM top", fmt.Sprintf("[[%d]]", sum*factors[0]*factors[1]))
			readers()
		},
		func() {
			factors[0], column = factors[0]+1, column+1
			base("CASCADE")
			a.awaitJobIn(namespace, "export", catalog.JobFailed)
			readers()
		},
	}
	base("")
	readers()
	scale()
	run("created", "CREATE MATERIALIZED VIEW of_exported AS SELECT SUM(v) AS total FROM exported")
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for _, i := range r.Perm(len(edits)) {
		v := 1 + r.IntN(100)
		publish(fmt.Sprintf(`{"k":%d,"v":%d}`, r.IntN(3), v))
		sum += v
		for _, step := range []func(){func() {}, edits[i]} {
			step()
			run(fmt.Sprintf(`"rows":[[%d,%[1]d,%d]]`, sum*factors[0]*factors[1], sum*factors[2]), "SELECT * FROM top, of_exported, of_scaled")
		}
	}
	publish("not JSON")
	run(`"dead_letters":1`, "SELECT * FROM base")
	run("view top depends on view base", "SELECT * FROM top")
}
