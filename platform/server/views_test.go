package server

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// viewsOf returns the pipeline of examples/10-views, which has a keyed view, an append-only view, and a single-row view.
func viewsOf(t *testing.T, pipeline string, parallelism int) string {
	t.Helper()
	text, err := os.ReadFile("../../examples/10-views/sales.sql")
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("SET 'pipeline.name' = '%s'; SET 'parallelism.default' = '%d'; SET 'execution.checkpointing.interval' = '100 ms';\n%s", pipeline, parallelism, text)
}

// asked runs a query and returns its raw rows, sorted, and its notes.
func asked(ctx context.Context, t *testing.T, url, sql string) (rows []string, notes string) {
	t.Helper()
	answer, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, url).Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Close()
	for answer.Receive() {
		rows = append(rows, answer.Msg().GetRows()...)
		notes += strings.Join(answer.Msg().GetNotes(), "\n")
		if n := answer.Msg().GetRejectedRows(); n > 0 {
			t.Errorf("%s: %d rows were refused: %s", sql, n, answer.Msg().GetReason())
		}
	}
	if err := answer.Err(); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	slices.Sort(rows)
	return rows, notes
}

// until repeats a query until it returns the wanted rows.
func until(ctx context.Context, t *testing.T, url, sql string, want []string) {
	t.Helper()
	slices.Sort(want)
	for {
		got, _ := asked(ctx, t, url, sql)
		if slices.Equal(got, want) {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s\ngives %v\nwant  %v", sql, got, want)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// sold models the contents of the views for a set of sales.
type sold struct {
	count, cents map[string]int
	large        []string
	all          int
}

func (s *sold) more(n int) (out []*weirv1.Record) {
	for range n {
		i := s.all
		s.all++
		city, cents := []string{"Oslo", "Bergen", "Rome", "Turku"}[i%4], i*37%10000
		s.count[city]++
		s.cents[city] += cents
		amount := fmt.Sprintf("%d.%02d", cents/100, cents%100)
		if cents >= 9000 {
			s.large = append(s.large, fmt.Sprintf("[%s,%q]", amount, city))
		}
		out = append(out, &weirv1.Record{Key: []byte(city), Value: fmt.Appendf(nil, `{"city":%q,"amount":%s}`, city, amount)})
	}
	return out
}

func (s *sold) revenue() (out []string) {
	for city, cents := range s.cents {
		out = append(out, fmt.Sprintf("[%q,%d.%02d,%d]", city, cents/100, cents%100, s.count[city]))
	}
	return out
}

// operatorNamed returns the pipeline's operator whose name has the given prefix.
func operatorNamed(ctx context.Context, t *testing.T, pipelines weirv1connect.PipelineServiceClient, begins string) string {
	t.Helper()
	p, err := pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "sales"}))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range p.Msg.GetGraph() {
		if strings.HasPrefix(o.GetOperator(), begins) {
			return o.GetOperator()
		}
	}
	t.Fatalf("no operator is called %s…", begins)
	return ""
}

// A view matches the model while its pipeline runs, while it is stopped, and after another server has continued from the data directory.
func TestAViewIsReadFromItsCheckpoints(t *testing.T) {
	t.Parallel()
	for _, width := range []int{1, 3} {
		t.Run(fmt.Sprintf("parallelism %d", width), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			dir := t.TempDir()
			s, err := launch(ctx, Options{DataDir: dir, Listen: "127.0.0.1:0", LogBytes: 1 << 30})
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := s.Close(); err != nil {
					t.Error(err)
				}
			}()
			url := s.URL()
			topics := func() weirv1connect.TopicServiceClient {
				return weirv1connect.NewTopicServiceClient(http.DefaultClient, url)
			}
			pipelines := func() weirv1connect.PipelineServiceClient {
				return weirv1connect.NewPipelineServiceClient(http.DefaultClient, url)
			}
			if _, err := topics().CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "sales", Partitions: 3})); err != nil {
				t.Fatal(err)
			}
			if _, err := pipelines().ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: viewsOf(t, "sales", width)})); err != nil {
				t.Fatal(err)
			}
			model := &sold{count: map[string]int{}, cents: map[string]int{}}
			publish := func(n int) {
				t.Helper()
				if _, err := topics().Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "sales", Records: model.more(n)})); err != nil {
					t.Fatal(err)
				}
			}
			check := func() {
				t.Helper()
				until(ctx, t, url, "SELECT * FROM overall", []string{fmt.Sprintf("[%d]", model.all)})
				until(ctx, t, url, "SELECT * FROM revenue", model.revenue())
				until(ctx, t, url, "SELECT * FROM large", slices.Clone(model.large))
			}
			publish(1000)
			check()
			publish(500)
			check()
			rows, notes := asked(ctx, t, url, "SELECT n FROM revenue WHERE city = 'Oslo'")
			if len(rows) != 1 || rows[0] != "[375]" || !strings.Contains(notes, "of pipeline sales, ") {
				t.Errorf("Oslo has %v, with the note %q", rows, notes)
			}
			if rows, _ := asked(ctx, t, url, "SELECT n FROM revenue WHERE city = 'Olso' OR n = 0"); len(rows) != 0 {
				t.Errorf("there is no such city, and it has %v", rows)
			}
			if rows, _ := asked(ctx, t, url, "SELECT r.city, COUNT(*) FROM revenue r JOIN large l ON l.city = r.city GROUP BY r.city"); len(rows) != 4 {
				t.Errorf("a join of views gives %v", rows)
			}
			held := "SELECT key, content FROM STATE('sales', '" + operatorNamed(ctx, t, pipelines(), "revenue_") + "')"
			if rows, notes := asked(ctx, t, url, held); len(rows) != 4 || !strings.HasPrefix(rows[0], `["Bergen","{\"total\":`) || !strings.Contains(notes, "of pipeline sales") {
				t.Errorf("its state is %v, with the note %q", rows, notes)
			}
			if _, err := pipelines().StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "sales"})); err != nil {
				t.Fatal(err)
			}
			check()
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if s, err = launch(ctx, Options{DataDir: dir, Listen: "127.0.0.1:0", LogBytes: 1 << 30}); err != nil {
				t.Fatal(err)
			}
			url = s.URL()
			check()
			if _, err := pipelines().ResumePipeline(ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "sales"})); err != nil {
				t.Fatal(err)
			}
			publish(700)
			check()
			if _, err := pipelines().ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: viewsOf(t, "others", 1)})); err == nil || !strings.Contains(err.Error(), "pipeline sales already has a materialized view") {
				t.Errorf("another pipeline may have views of those names: %v", err)
			}
		})
	}
}
