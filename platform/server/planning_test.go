package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// slowScript is slow to plan, because each of its constants takes millions of steps to evaluate.
func slowScript(statement string) string {
	var conditions strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&conditions, " OR n = %d AND REGEXP(REPEAT('a', %d), '[ab]{1000}c')", i, 5000+i)
	}
	return "SET 'pipeline.name' = 'slow';" + numbersTable(1, 0) + "CREATE TABLE o (n BIGINT) WITH ('connector' = 'blackhole');" +
		statement + " SELECT n FROM t WHERE n IN (" + strings.Repeat("-1, ", 30_000) + "0)" + conditions.String()
}

func TestPlanningStopsWhenTheClientLeaves(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{})
	for name, request := range map[string]func(context.Context) error{
		"query": func(ctx context.Context) error {
			stream, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()).Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: slowScript("")}))
			if err != nil {
				return err
			}
			stream.Receive()
			return errors.Join(stream.Err(), stream.Close())
		},
		"apply": func(ctx context.Context) error {
			_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: slowScript("INSERT INTO o")}))
			return err
		},
	} {
		ctx, leave := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- request(ctx) }()
		eventually(t, "planning reserves memory", func() bool { return s.memory.Used() > 0 && runningQueries(s) == 1 })
		leave()
		left := time.Now()
		if err := <-ended; connect.CodeOf(err) != connect.CodeCanceled {
			t.Errorf("%s: got %v", name, err)
		}
		eventually(t, "planning stops", func() bool { return runningQueries(s) == 0 && s.memory.Used() == 0 })
		if took := time.Since(left); took > time.Minute {
			t.Errorf("%s: planning continued for %s", name, took)
		}
	}
}

func TestPlanningHasTheLimitsOfAQuery(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{QueryTimeout: 200 * time.Millisecond})
	if _, stderr, _ := weir(t, s.URL(), "sql", "--follow", "-e", slowScript("")); !strings.Contains(stderr, "time limit of 200ms") {
		t.Errorf("got %.300s", stderr)
	}
	s = launchForTest(t, Options{QueryBytes: 4 << 20})
	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: slowScript("INSERT INTO o")}))
	if connect.CodeOf(err) != connect.CodeResourceExhausted || !strings.Contains(err.Error(), "4MiB") {
		t.Errorf("got %.300v", err)
	}
}

// The dialect rewrites these forms, and repeats operands itself.
func TestAPostgresClientCanNestOperands(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, conn := pg(ctx, t)
	for pattern, want := range map[string]int{
		"CASE $ WHEN 1 THEN 2 WHEN 2 THEN 3 WHEN 3 THEN 1 END": 2, // 40 rotations of 1, 2, 3
		"NULLIF($, 0)":                     1,
		"COALESCE($, 0)":                   1,
		"GREATEST($, 0)":                   1,
		"CASE WHEN $ IN (1, 3) THEN 1 END": 1,
	} {
		value := "n / 1000"
		for range 40 {
			value = strings.Replace(pattern, "$", value, 1)
		}
		for _, sql := range []string{"SELECT " + value + " FROM overall", "SELECT (SELECT MAX(" + value + ") FROM overall) FROM overall GROUP BY n"} {
			var got int
			if err := conn.QueryRow(ctx, sql).Scan(&got); err != nil || got != want {
				t.Errorf("%s: got %d and %v, want %d", pattern, got, err, want)
			}
		}
	}
}
