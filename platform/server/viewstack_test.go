package server

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// applyOnDemand applies a pipeline with on-demand checkpoints that sleeps soon.
func (a *application) applyOnDemand(name, statements string, backfill bool) {
	a.t.Helper()
	file := "SET 'pipeline.name' = '" + name + "'; SET 'pipeline.sleep' = '1 s';" + statements
	_, err := a.pipelineClient().ApplyPipeline(a.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file, Backfill: backfill}))
	a.check(err)
}

func (a *application) pipelineClient() weirv1connect.PipelineServiceClient {
	return weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL())
}

// awaitJob waits until the job of a pipeline has a state, and returns the pipeline.
func (a *application) awaitJob(name string, state catalog.JobState) *catalog.Pipeline {
	a.t.Helper()
	return a.awaitJobIn(catalog.DefaultNamespace, name, state)
}

func (a *application) awaitJobIn(namespace, name string, state catalog.JobState) *catalog.Pipeline {
	a.t.Helper()
	for u := range a.controller().raft.Watch(a.ctx, 0) {
		if p, ok := u.State.PipelineNamed(namespace, name); ok && p.Job.State == state {
			return p
		}
	}
	a.t.Fatalf("pipeline %s does not become %s", name, state)
	return nil
}

func (a *application) stopJob(name string) {
	a.t.Helper()
	_, err := a.pipelineClient().StopPipeline(a.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: name}))
	a.check(err)
	a.awaitJob(name, catalog.JobStopped)
}

const stackBase = `CREATE MATERIALIZED VIEW totals AS SELECT k, SUM(id) AS total FROM events WHERE k <> 'other' GROUP BY k;
	CREATE MATERIALIZED VIEW seen AS SELECT COUNT(*) AS n FROM events;`

func TestAStackOfViewsSleepsAndWakesFromTheBottom(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("base", stackBase, false)
	a.applyOnDemand("middle", "CREATE MATERIALIZED VIEW middle AS SELECT k, 2 * total AS doubled FROM totals;", false)
	a.applyOnDemand("top", "CREATE MATERIALIZED VIEW top AS SELECT COUNT(*) AS n, SUM(doubled) AS total FROM middle;", false)
	a.await("SELECT * FROM top, seen", "[[0,null,0]]")
	a.publish(`{"k":"a","id":1}`, `{"k":"b","id":2}`)
	a.await("SELECT * FROM top", "[[2,6]]")
	a.awaitJob("top", catalog.JobDormant)
	before := a.awaitJob("middle", catalog.JobDormant).Job.Attempt

	a.publish(`{"k":"other","id":100}`)
	a.await("SELECT * FROM top, seen", "[[2,6,3]]")
	if after := a.awaitJob("middle", catalog.JobDormant).Job.Attempt; after != before {
		t.Errorf("a change of another view woke the reader: attempt %d, was %d", after, before)
	}
	a.check(a.Close())
	a.launch()
	a.publish(`{"k":"a","id":4}`)
	a.await("SELECT * FROM top", "[[2,14]]")
}

func TestAPipelineFileReadsWholeCheckpointsOfAViewAndSleeps(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	_, err := a.controller().services.topics.Create(a.ctx, &weirv1.CreateTopicRequest{Name: "copy", Partitions: 1})
	a.check(err)
	a.apply("base", stackBase, false)
	const file = `pipeline: reader
sleep: {after: 1s}
sources: {totals: {connector: view, options: {view: totals, key: k}, columns: "k:utf8?,total:int64?"}}
sinks: {copy: {topic: copy, input: totals, key: k, format: json}}
`
	const copied = "CREATE TABLE copy (k STRING, total BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'copy', 'format' = 'json'); SELECT * FROM copy"
	_, err = a.pipelineClient().ApplyPipeline(a.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file}))
	a.check(err)
	a.publish(`{"k":"a","id":1}`)
	a.await(copied, `[["a",1]]`)
	a.awaitJob("reader", catalog.JobDormant) // only a reader of whole checkpoints can sleep
	a.publish(`{"k":"a","id":2}`)
	a.await(copied, `[["a",3]]`)
}

func TestAStoppedPipelineMakesOnlyItsDescendantsStale(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("base", stackBase, false)
	a.applyOnDemand("west", "CREATE MATERIALIZED VIEW west AS SELECT SUM(total) AS w FROM totals;", false)
	a.applyOnDemand("east", "CREATE MATERIALIZED VIEW east AS SELECT SUM(total) AS e FROM totals;", false)
	a.applyOnDemand("top", "CREATE MATERIALIZED VIEW top AS SELECT w, e FROM west, east;", false)
	a.publish(`{"k":"a","id":1}`)
	a.await("SELECT * FROM top", "[[1,1]]")
	a.stopJob("west")
	for i := range 5 { // more checkpoints than are retained
		a.publish(`{"k":"a","id":1}`)
		a.await("SELECT * FROM east", fmt.Sprintf("[[%d]]", i+2))
	}
	a.await("SELECT * FROM top", "[[1,1]]")
	a.await("SELECT w, total FROM west, totals", "[[1,1]]")
	if got := a.exchange("POST /v1/sql", "SELECT * FROM west, east"); !strings.Contains(got, "pipeline west is not running") {
		t.Errorf("a query without a common epoch returned %s", got)
	}
	list, err := a.controller().services.views.List(a.ctx, &weirv1.ListViewsRequest{})
	a.check(err)
	for _, v := range list.GetViews() {
		stale := v.GetStale().GetPipeline() == "west" && v.GetStale().GetReason() == "stopped"
		if stale != (v.GetName() == "west" || v.GetName() == "top") {
			t.Errorf("view %s reports %v", v.GetName(), v.GetStale())
		}
	}
	_, err = a.pipelineClient().ResumePipeline(a.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "west"}))
	a.check(err)
	a.await("SELECT * FROM top", "[[6,6]]")
}

func TestAReaderOfViewsIsBackfilledWithItsSink(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	_, err := a.controller().services.topics.Create(a.ctx, &weirv1.CreateTopicRequest{Name: "large", Partitions: 1})
	a.check(err)
	const sink = "CREATE TABLE large (k STRING, total BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'large', 'format' = 'json');"
	const upper = sink + "CREATE MATERIALIZED VIEW upper AS SELECT k, total FROM totals WHERE total > %d; INSERT INTO large SELECT * FROM upper;"
	a.apply("base", stackBase, false)
	a.applyOnDemand("upper", fmt.Sprintf(upper, 0), false)
	a.publish(`{"k":"a","id":5}`, `{"k":"b","id":50}`)
	a.await(sink+"SELECT * FROM large ORDER BY k", `[["a",5],["b",50]]`)
	a.applyOnDemand("upper", fmt.Sprintf(upper, 10), true)
	total := 50
	for ; strings.Contains(a.exchange("POST /v1/sql", "SELECT k FROM upper"), `["a"]`); total++ { // the input never rests
		a.publish(`{"k":"b","id":1}`)
		time.Sleep(10 * time.Millisecond)
	}
	want := fmt.Sprintf(`[["b",%d]]`, total)
	a.await("SELECT * FROM upper", want)
	a.await(sink+"SELECT * FROM large", want)
}

func TestATransactionKeepsItsCheckpointsThroughGarbageCollection(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("base", stackBase, false)
	a.applyOnDemand("top", "CREATE MATERIALIZED VIEW top AS SELECT n FROM seen;", false)
	a.publish(`{"k":"a","id":1}`)
	a.await("SELECT * FROM top", "[[1]]")
	transaction := query.NewSnapshot(a.ctx)
	read := func(view string) (rows []string, err error) {
		err = a.controller().services.queries.Run(query.WithSnapshot(a.ctx, transaction), &weirv1.RunQueryRequest{Sql: "SELECT n FROM " + view}, func(m *weirv1.RunQueryResponse) error {
			rows = append(rows, m.GetRows()...)
			return nil
		})
		return rows, err
	}
	collect := func() { a.controller().gc.sweepPipelines(a.ctx, a.controller().raft.View(), map[string]sweepMark{}) }
	_, err := read("seen")
	a.check(err)
	for i := range 8 {
		a.publish(`{"k":"a","id":1}`)
		a.await("SELECT * FROM top", fmt.Sprintf("[[%d]]", i+2))
	}
	collect()
	for _, view := range []string{"top", "seen"} {
		if rows, err := read(view); err != nil || fmt.Sprint(rows) != "[[1]]" {
			t.Fatalf("the transaction read %v from %s: %v", rows, view, err)
		}
	}
	for transaction.Close(); err == nil; _, err = read("top") {
		collect()
	}
	if !errors.Is(err, catalog.ErrStale) {
		t.Errorf("the checkpoint outlives the transaction: %v", err)
	}
}

func TestAStreamingQueryFollowsAViewThatItJoinsWithATopic(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("base", stackBase, false)
	a.publish(`{"k":"a","id":1}`)
	a.await("SELECT total FROM totals", "[[1]]")
	response := a.open("POST /v1/sql?format=ndjson", `{"sql":"SELECT e.id, t.total FROM events e JOIN totals t ON e.k = t.k","follow":true}`)
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for _, row := range []string{`"row":[1,1]`, `"row":[1,5]`} {
		for !strings.Contains(lines.Text(), row) {
			if !lines.Scan() {
				t.Fatalf("the query ended without %s", row)
			}
		}
		a.publish(`{"k":"a","id":4}`)
	}
}
