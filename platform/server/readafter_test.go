package server

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// publishAt publishes a record to the topic events, and returns its position.
func (a *application) publishAt(value string, headers ...string) string {
	a.t.Helper()
	response := a.open("POST /v1/topics/events", value, headers...)
	defer response.Body.Close()
	return url.QueryEscape(response.Header.Get("Weir-Position"))
}

func (a *application) expectResponse(line, body, want string) {
	a.t.Helper()
	if got := a.exchange(line, body); !strings.Contains(got, want) {
		a.t.Fatalf("%s %s: got %s, want %s", line, body, got, want)
	}
}

const awaitedEvents = "CREATE TABLE events (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');"

func TestAReadAfterAWriteIsNeverStale(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	conn, err := pgx.Connect(a.ctx, "postgres://ann@"+a.PostgresAddress()+"/?sslmode=disable")
	a.check(err)
	defer conn.Close(a.ctx)
	_, err = a.controller().services.topics.Create(a.ctx, &weirv1.CreateTopicRequest{Name: "relayed", Partitions: 3})
	a.check(err)
	relayed := strings.ReplaceAll(awaitedEvents, "events", "relayed")
	a.applyOnDemand("base", awaitedEvents+relayed+stackBase+"INSERT INTO relayed SELECT * FROM events WHERE k <> 'other';", false)
	a.applyOnDemand("top", "CREATE MATERIALIZED VIEW top AS SELECT k, total FROM totals;", false)
	a.applyOnDemand("far", relayed+"CREATE MATERIALIZED VIEW far AS SELECT k, SUM(id) AS total FROM relayed GROUP BY k;", false)
	a.applyOnDemand("lazy", "CREATE MATERIALIZED TABLE lazy FRESHNESS = INTERVAL '1' DAY AS SELECT k, total FROM top;", false)
	r, writes := rand.New(rand.NewPCG(testseed.Next(t), 0)), 60
	if os.Getenv("WEIR_TEST_SIZE") == "full" {
		writes, a.ctx = 10_000, t.Context()
	}
	for total := 1; total <= writes; total++ {
		var headers []string
		if r.IntN(4) == 0 {
			headers = []string{"Idempotency-Key", fmt.Sprint(total)}
		}
		after := a.publishAt(`{"k":"a","id":1}`, headers...)
		switch r.IntN(8) {
		case 0:
			after = "now"
		case 1: // this record changes none of the views
			after += "," + a.publishAt(`{"k":"other","id":1}`)
		}
		switch view := []string{"totals", "totals", "totals", "top", "top", "top", "far", "lazy"}[r.IntN(8)]; r.IntN(4) {
		case 0:
			a.expectResponse("GET /v1/views/"+view+"/rows?key=a&after="+after, "", fmt.Sprintf(`"total":%d}`, total))
		case 1:
			a.expectResponse("POST /v1/sql?after="+after, "SELECT total FROM "+view+" WHERE k = 'a'", fmt.Sprintf("[[%d]]", total))
		case 2:
			positions, _ := url.QueryUnescape(after)
			_, err := conn.Exec(a.ctx, "SET weir.after = '"+positions+"'")
			var got int
			if a.check(errors.Join(err, conn.QueryRow(a.ctx, "SELECT total FROM "+view+" WHERE k = $1", "a").Scan(&got))); got != total {
				t.Fatalf("the PostgreSQL port read %d from %s, want %d", got, view, total)
			}
		default:
			a.expectResponse("POST /v1/sql?after="+after, "SELECT v.total, t.total FROM "+view+" v, top t", fmt.Sprintf("[[%d,%[1]d]]", total))
		}
	}
	const read = "GET /v1/views/top/rows?key=a&after="
	a.expectResponse(read+"yesterday", "", "invalid position")
	a.expectResponse(read+"events@999.1", "", "does not belong to an existing topic")
	a.stopJob("top")
	a.expectResponse(read+a.publishAt(`{"k":"a","id":1}`), "", "pipeline top has not processed the awaited records")
}

func TestAMaterializedTableSleepsUntilItsDeadlineOrARead(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.publish(`{"k":"a","id":1}`)
	a.expectResponse("POST /v1/sql", awaitedEvents+`
		CREATE MATERIALIZED TABLE daily FRESHNESS = INTERVAL '1' DAY AS SELECT SUM(id) AS total FROM events;
		CREATE MATERIALIZED TABLE prompt FRESHNESS = INTERVAL '2' SECONDS REFRESH_MODE = FULL AS SELECT SUM(id) AS total FROM events;`, "200 ")
	if p := a.awaitJob("daily", catalog.JobDormant); p.Freshness() != (catalog.Freshness{Ms: 86_400_000, OnePass: true}) {
		t.Errorf("the freshness is %v", p.Freshness())
	}
	a.awaitJob("prompt", catalog.JobDormant)
	a.publish(`{"k":"a","id":2}`)
	a.check(a.Close())
	a.launch()
	a.await("SELECT * FROM prompt", "[[3]]")
	a.expectResponse("POST /v1/sql", "SELECT * FROM daily", "[[1]]")
	a.expectResponse("POST /v1/sql?after=now", "SELECT * FROM daily", "[[3]]")
	a.awaitJob("daily", catalog.JobDormant)
	shorten := &weirv1.UpdateTopicRequest{Name: "events", MaxAgeMs: new(uint64(3_600_000))}
	if _, err := a.controller().services.topics.Update(a.ctx, shorten); !errors.Is(err, catalog.ErrInUse) {
		t.Errorf("a retention below the freshness returned %v", err)
	}
	a.expectResponse("POST /v1/sql", "DROP MATERIALIZED TABLE daily", "200 ")
	_, err := a.controller().services.topics.Update(a.ctx, shorten)
	a.check(err)
	for interval, ms := range map[string]int64{"'1' DAY": 1_800_000, "'1' MINUTE": 60_000} {
		a.expectResponse("POST /v1/sql", "CREATE OR REPLACE MATERIALIZED TABLE daily FRESHNESS = INTERVAL "+interval+" AS SELECT SUM(id) AS total FROM events", "200 ")
		if got := a.awaitJob("daily", catalog.JobDormant).Freshness().Ms; got != ms {
			t.Errorf("with a retention of one hour, %s becomes %d ms, want %d", interval, got, ms)
		}
	}
}
