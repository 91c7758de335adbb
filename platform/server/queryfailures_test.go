package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestAQueryFailsInsteadOfOmittingValidRows(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events", "changes")
	r.send("events", 2000, func(i int) string { return fmt.Sprintf(`{"id":%d,"flag":true}`, i) })
	r.publish("events", 1, `{"id":0,"flag":"unknown"}`)
	r.publish("events", 1, `not JSON`)
	for _, change := range []string{`0},"op":"+I"`, `0},"op":"-D"`, `4},"op":"+I"`} {
		r.publish("changes", 1, `{"data":{"v":%s}`, change)
	}
	const declared = "CREATE TABLE e (flag BOOLEAN) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');"
	const changes = "CREATE TABLE c (v INT) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'changelog-json');"
	for sql, want := range map[string]string{
		"SELECT COUNT(id) FROM events":                                                "[[2001]] <nil>",
		"SELECT MIN(1 / id) FROM events":                                              "by zero",
		"SELECT COUNT(flag) FROM events":                                              "does not fit the schema that was inferred",
		declared + "SELECT COUNT(flag) FROM e":                                        "does not fit table e",
		declared + "SET 'pipeline.errors' = 'dead_letter'; SELECT COUNT(flag) FROM e": "[[2000]] <nil>",
		changes + "SELECT SUM(8 / v) FROM c":                                          "[[2]] <nil>",
	} {
		if got := queryOutcome(r, sql); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

// queryOutcome returns the rows of an ad hoc query, followed by its error.
func queryOutcome(r *shadowRig, sql string) string {
	answer, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, r.server.URL()).Run(r.ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
	r.must(answer, err)
	defer answer.Close()
	var rows []string
	for answer.Receive() {
		rows = append(rows, answer.Msg().GetRows()...)
	}
	return fmt.Sprint(rows, answer.Err())
}
