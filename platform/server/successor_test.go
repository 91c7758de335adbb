package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// Records keep arriving while a view is backfilled. The old view counts up, and the new one counts down, using cities from a
// separate topic. A query sees one of the two views, and never fewer records than before.
func TestQueryResultsNeverRegressDuringAViewBackfill(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	topics, pipelines := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()), weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	for _, name := range []string{"sales", "cities"} {
		if _, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 3})); err != nil {
			t.Fatal(err)
		}
	}
	const cities = 11
	var names []*weirv1.Record
	for i := range cities {
		names = append(names, &weirv1.Record{Value: fmt.Appendf(nil, `{"name":"city %d"}`, i)})
	}
	if _, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "cities", Records: names})); err != nil {
		t.Fatal(err)
	}
	apply := func(value, where string, backfill bool) *weirv1.ApplyPipelineResponse {
		t.Helper()
		r, err := pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{Backfill: backfill, File: fmt.Sprintf(`
SET 'pipeline.name' = 'sales'; SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '100 ms';
CREATE TABLE sales (city STRING) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE cities (name STRING) WITH ('connector' = 'topic', 'topic' = 'cities', 'format' = 'json');
CREATE MATERIALIZED VIEW sold AS SELECT city, %s AS n FROM sales %s GROUP BY city;`, value, where)}))
		if err != nil {
			t.Fatal(err)
		}
		return r.Msg
	}
	apply("COUNT(*)", "", false)
	published, before := 0, 0
	more := func() {
		t.Helper()
		var records []*weirv1.Record
		for range 50 {
			records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"city":"city %d"}`, published%cities)})
			published++
		}
		if _, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "sales", Records: records})); err != nil {
			t.Fatal(err)
		}
	}
	// look returns the view's count, which only grows, and whether the view is the new one.
	look := func() (count int, anew bool) {
		t.Helper()
		rows, _ := asked(ctx, t, s.URL(), "SELECT COALESCE(SUM(n), 0) AS n FROM sold")
		var n []int
		if len(rows) != 1 || json.Unmarshal([]byte(rows[0]), &n) != nil {
			t.Fatalf("the view gives %v", rows)
		}
		count = max(n[0], -n[0])
		if count < before || count > published {
			t.Fatalf("of %d records the view has %d, and had %d", published, n[0], before)
		}
		before = count
		return count, n[0] < 0
	}
	for count := 0; count == 0; count, _ = look() {
		more()
	}
	if got := apply("-COUNT(*)", "WHERE city IN (SELECT name FROM cities)", true); got.GetPipeline().GetReplaces() != "sales" {
		t.Fatalf("it is applied as %v", got.GetPipeline())
	}
	for anew := false; !anew; _, anew = look() {
		more()
	}
	for count := 0; count < published; count, _ = look() {
		time.Sleep(20 * time.Millisecond)
		if ctx.Err() != nil {
			t.Fatalf("the new view stays at %d of %d", count, published)
		}
	}
	if _, anew := look(); !anew {
		t.Error("the old view came back")
	}
}
