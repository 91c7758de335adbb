package server

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
)

var (
	editSeeds   = flag.Int("edit-seeds", 2, "the number of seeds with which running queries are edited at random")
	editTimeout = flag.Duration("edit-timeout", 5*time.Minute, "the time limit of each test that edits a pipeline")
)

// editing is a server on which a test edits the pipeline p.
type editing struct {
	t         *testing.T
	ctx       context.Context //nolint:containedctx // the test's
	url, dir  string
	topics    weirv1connect.TopicServiceClient
	pipelines weirv1connect.PipelineServiceClient
}

const allowInexact = "SET 'pipeline.allow-inexact' = 'true';"

const editingSettings = "SET 'pipeline.name' = 'p'; SET 'execution.checkpointing.interval' = '50 ms';\n"

func startEditing(t *testing.T, topics ...string) *editing {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *editTimeout)
	t.Cleanup(cancel)
	s, err := launch(context.WithoutCancel(ctx), Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30, Slots: 16})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	e := &editing{t, ctx, s.URL(), t.TempDir(), weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()), weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())}
	for _, name := range topics {
		if _, err := e.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 2})); err != nil {
			t.Fatal(err)
		}
	}
	return e
}

// publish appends a record to a topic. Records with the same key keep their order.
func (e *editing) publish(topic string, key int, format string, args ...any) {
	e.t.Helper()
	record := &weirv1.Record{Key: []byte(strconv.Itoa(key)), Value: fmt.Appendf(nil, format, args...)}
	if _, err := e.topics.Publish(e.ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: topic, Records: []*weirv1.Record{record}})); err != nil {
		e.t.Fatal(err)
	}
}

// apply applies a script, and calls meanwhile until the new revision has replaced the previous one.
func (e *editing) apply(r *weirv1.ApplyPipelineRequest, meanwhile func()) (*weirv1.ApplyPipelineResponse, error) {
	e.t.Helper()
	answer, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(r))
	if err != nil {
		return nil, err
	}
	applied := answer.Msg.GetPipeline()
	for start, last := time.Now(), ""; ; pause(start) {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
		if err != nil {
			e.t.Fatalf("%v; last status: %s\n%s", err, last, r.GetFile())
		}
		p := got.Msg.GetStatus().GetPipeline()
		if p.GetUid() == applied.GetUid() && (p.GetRunningRevision() == p.GetRevision() || p.GetAsleepSince() != nil) {
			return answer.Msg, nil
		}
		if next, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: applied.GetName()})); err == nil {
			last = fmt.Sprint(next.Msg.GetStatus().GetPipeline(), next.Msg.GetStatus().GetWarnings())
		}
		if meanwhile != nil {
			meanwhile()
		}
	}
}

func (e *editing) mustApply(r *weirv1.ApplyPipelineRequest, meanwhile func()) *weirv1.ApplyPipelineResponse {
	e.t.Helper()
	answer, err := e.apply(r, meanwhile)
	if err != nil {
		e.t.Fatalf("%v\n%s", err, r.GetFile())
	}
	return answer
}

func (e *editing) until(sql string, want []string) {
	e.t.Helper()
	until(e.ctx, e.t, e.url, sql, want)
}

// sinkTables declares a sink of each kind.
func (e *editing) sinkTables() string {
	return fmt.Sprintf(`CREATE TABLE database_table (k INT, a BIGINT, b BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'results');
CREATE TABLE keyed_topic (k INT, a BIGINT, b BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'keyed');
CREATE TABLE changelog_topic (k INT, a BIGINT, b BIGINT) WITH ('connector' = 'topic', 'topic' = 'changelog', 'format' = 'changelog-json');
CREATE TABLE appended (id INT) WITH ('connector' = 'topic', 'topic' = 'appended');
`, filepath.Join(e.dir, "results.db"))
}

func (e *editing) untilSink(table string, want []string) {
	e.t.Helper()
	e.untilTable(e.sinkTables(), table, want)
}

// untilTable waits until a declared table contains the rows. The count reveals a changelog with too many retractions.
func (e *editing) untilTable(declarations, table string, want []string) {
	e.t.Helper()
	e.untilReadable(declarations + "SELECT * FROM " + table)
	e.until(declarations+"SELECT * FROM "+table, want)
	e.until(declarations+"SELECT COUNT(*) FROM "+table, []string{fmt.Sprintf("[%d]", len(want))})
}

// untilReadable waits until a query succeeds, because a pipeline has created its table.
func (e *editing) untilReadable(sql string) {
	var first error
	for start, client := time.Now(), weirv1connect.NewQueryServiceClient(http.DefaultClient, e.url); e.ctx.Err() == nil; pause(start) {
		answer, err := client.Run(e.ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
		if err != nil {
			continue
		}
		for more := true; more; {
			more = answer.Receive()
		}
		if err = cmp.Or(answer.Err(), answer.Close()); err == nil {
			return
		}
		first = cmp.Or(first, err)
	}
	e.t.Fatalf("%v\n%s", first, sql)
}

// The parts of a random query. Each choice is an index into one of these lists.
var (
	editFilters    = []string{"TRUE", "o.amount > 30", "o.amount > 60", "o.tax <> 1 AND o.amount > 30", "o.amount > 30 AND o.tax <> 1"}
	editKeys       = []string{"o.customer", "o.tax", "c.region"}
	editAggregates = []string{"SUM(o.amount)", "COUNT(*)", "MAX(o.amount)", "COUNT(DISTINCT o.tax)", "SUM(o.amount * 2)", "MIN(c.credit)", "NULL"}
	editSettings   = []string{"", "SET 'table.exec.state.ttl' = '7 d';", "SET 'parallelism.default' = '2';", "SET 'state.backend.type' = 'disk';"}
	editResults    = []string{"v", "database_table", "changelog_topic", "keyed_topic", "w"} // in the order in which they are added
)

// randomQuery is a query with the columns k, a and b.
type randomQuery struct {
	filter, key, a, b int
	renamed           bool // it has other aliases
}

func (q randomQuery) sql(view bool) string {
	names := map[bool][]string{false: {"k", "a", "b"}, true: {"id", "first_value_", "second_value"}}[q.renamed]
	columns := []string{editKeys[q.key] + " AS " + names[0]}
	for i, aggregate := range []string{editAggregates[q.a], editAggregates[q.b]} {
		if aggregate != "NULL" || !view { // a view drops the column
			columns = append(columns, fmt.Sprintf("CAST(%s AS BIGINT) AS %s", aggregate, names[i+1]))
		}
	}
	list, from := strings.Join(columns, ", "), "orders o"
	if strings.Contains(list, "c.") {
		from += " JOIN customers c ON o.customer = c.id"
	}
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s GROUP BY %s", list, from, editFilters[q.filter], editKeys[q.key])
}

// randomScript is a pipeline with one query per result.
type randomScript struct {
	settings     int
	unreadColumn bool
	queries      []randomQuery
}

func (s *randomScript) sourceTables() string {
	extra := map[bool]string{true: "note STRING, "}[s.unreadColumn]
	return fmt.Sprintf(`CREATE TABLE orders (id INT, %[1]scustomer INT NOT NULL, amount INT, tax INT NOT NULL) WITH ('connector' = 'topic', 'topic' = 'orders');
CREATE TABLE customers (id INT, %[1]sregion INT NOT NULL, credit INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'customers');
`, extra)
}

func isView(result string) bool { return len(result) == 1 }

func (s *randomScript) sql(sinks string) string {
	text := fmt.Sprintf("%s%s\n%s%sINSERT INTO appended SELECT id FROM orders;\n", editingSettings, editSettings[s.settings], s.sourceTables(), sinks)
	for i, q := range s.queries {
		if name := editResults[i]; isView(name) {
			text += "CREATE MATERIALIZED VIEW " + name + " AS " + q.sql(true) + ";\n"
		} else {
			text += "INSERT INTO " + name + " " + q.sql(false) + ";\n"
		}
	}
	return text
}

// edit makes one random change.
func (s *randomScript) edit(r *rand.Rand) {
	q := &s.queries[r.IntN(len(s.queries))]
	switch r.IntN(10) {
	case 0:
		s.settings = r.IntN(len(editSettings))
	case 1:
		s.unreadColumn, q.renamed = !s.unreadColumn, !q.renamed
	case 2:
		q.a, q.b = q.b, q.a
	case 3:
		q.b = len(editAggregates) - 1
	case 4:
		q.a = r.IntN(len(editAggregates))
	case 5:
		q.key = r.IntN(len(editKeys))
	case 6, 7:
		q.filter = r.IntN(len(editFilters))
	default:
		if len(s.queries) < len(editResults) {
			s.queries = append(s.queries, newRandomQuery(r))
		}
	}
}

func newRandomQuery(r *rand.Rand) randomQuery {
	return randomQuery{filter: r.IntN(len(editFilters)), key: r.IntN(len(editKeys)), a: r.IntN(len(editAggregates)), b: r.IntN(len(editAggregates))}
}

// After every edit of a running pipeline, each maintained result equals a fresh run of its query, and an append-only sink
// has every row once. An edit that is rejected must succeed with --backfill, which also requires consent after a TTL.
func TestRandomEditsKeepResultsEqualToTheirQueries(t *testing.T) {
	t.Parallel()
	for seed := range *editSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			editAtRandom(t, seed)
		})
	}
}

func editAtRandom(t *testing.T, seed int) {
	const customers = 6
	edits := testseed.Size(3, 6)
	e := startEditing(t, "orders", "customers", "keyed", "changelog", "appended")
	r, data := rand.New(rand.NewPCG(uint64(seed), 1)), rand.New(rand.NewPCG(uint64(seed), 2))
	var ids []string
	write := func() {
		customer := data.IntN(customers)
		e.publish("customers", customer, `{"id":%d,"region":%d,"credit":%d}`, customer, data.IntN(3), data.IntN(100))
		e.publish("orders", len(ids), `{"id":%d,"customer":%d,"amount":%d,"tax":%d}`, len(ids), data.IntN(customers), data.IntN(100), data.IntN(4))
		ids = append(ids, fmt.Sprintf("[%d]", len(ids)))
	}
	s := &randomScript{queries: []randomQuery{newRandomQuery(r), newRandomQuery(r), newRandomQuery(r)}}
	for range 20 {
		write()
	}
	for step := range edits + 1 {
		if step > 0 {
			s.edit(r)
		}
		request := &weirv1.ApplyPipelineRequest{File: s.sql(e.sinkTables())}
		answer, err := e.apply(request, write)
		if request.Backfill = connect.CodeOf(err) == connect.CodeFailedPrecondition; request.GetBackfill() {
			t.Logf("step %d was rejected: %v", step, err)
			answer, err = e.apply(request, write)
		}
		if request.AllowDroppedState = strings.Contains(fmt.Sprint(err), "depend on a state TTL"); request.GetAllowDroppedState() { // nothing has expired
			answer, err = e.apply(request, write)
		}
		if err != nil {
			t.Fatalf("step %d: %v\n%s", step, err, request.GetFile())
		}
		t.Logf("step %d, backfilled: %v\n%s", step, answer.GetPipeline().GetReplaces() != "", request.GetFile()[strings.Index(request.GetFile(), "INSERT"):])
		write()
		for i, q := range s.queries {
			name := editResults[i]
			want, _ := asked(e.ctx, t, e.url, s.sourceTables()+q.sql(isView(name)))
			if isView(name) {
				e.until("SELECT * FROM "+name, want)
			} else {
				e.untilSink(name, want)
			}
		}
		e.untilSink("appended", slices.Clone(ids))
	}
}
