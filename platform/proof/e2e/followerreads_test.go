package e2e

import (
	"fmt"
	"testing"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testport"
)

func TestEveryControllerDefinesAndReadsViews(t *testing.T) {
	c := viewCluster(t)
	var addresses []string
	for _, m := range c.Controllers {
		addresses = append(addresses, testport.Address(t))
		m.Args = append(m.Args, "--local-reads", "--postgres", addresses[len(addresses)-1])
	}
	ctx := within(t, 5*patience)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(nil, c.Start(t.Context()))
	check(NewClient(c.URLs[0]).CreateTopic(ctx, "events", 2, 0))
	var sessions []*pgx.Conn
	for i, sql := range []string{
		`CREATE TABLE events (k int) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
		CREATE MATERIALIZED VIEW counts AS SELECT k, count(*) AS n FROM events GROUP BY k`,
		"CREATE MATERIALIZED VIEW west AS SELECT * FROM counts",
		"CREATE MATERIALIZED TABLE east FRESHNESS = INTERVAL '1' DAY AS SELECT * FROM counts",
	} {
		conn, err := pgx.Connect(ctx, "postgres://ann@"+addresses[i]+"/?sslmode=disable")
		check(nil, err)
		defer conn.Close(ctx)
		check(conn.Exec(ctx, sql))
		check(conn.Exec(ctx, "SELECT * FROM "+[]string{"counts", "west", "east"}[i]))
		sessions = append(sessions, conn)
	}
	for n := 1; n <= 30; n++ {
		client, conn := NewClient(c.URLs[n%3]), sessions[n%3]
		published, err := client.Topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "events", Records: []*weirv1.Record{{Value: []byte(`{"k":1}`)}}}))
		check(nil, err)
		found, err := client.Queries.LookupView(ctx, connect.NewRequest(&weirv1.LookupViewRequest{View: "west", Keys: []string{"1"}, After: published.Msg.GetPosition()}))
		check(nil, err)
		var west, east int // the query wakes east, which would otherwise sleep for a day
		check(nil, conn.QueryRow(ctx, "SELECT w.n, e.n FROM west w, east e").Scan(&west, &east))
		if got := fmt.Sprint(found.Msg.GetRows(), west, east); got != fmt.Sprintf(`[{"k":1,"n":%d}] %[1]d %[1]d`, n) {
			t.Fatalf("after %d records, controller %d returned %s", n, n%3, got)
		}
	}
}
