package server

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// chain runs pipelines that are connected by topics, and counts the rows per minute that should reach the last one.
type chain struct {
	*application
	counts []int
}

func startChain(t *testing.T, partitions map[string]int) *chain {
	c := &chain{application: startApplication(t)}
	for name, n := range partitions {
		c.run(0, fmt.Sprintf("topic create %s --partitions %d", name, n))
	}
	return c
}

func timedTable(topic string) string {
	return fmt.Sprintf("CREATE TABLE %[1]s (wanted BOOLEAN, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) "+
		"WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');", topic)
}

func (c *chain) filter(name, settings, from, to, ts string) {
	c.apply(name, settings+timedTable(from)+timedTable(to)+fmt.Sprintf("INSERT INTO %s SELECT wanted, %s FROM %s WHERE wanted;", to, ts, from), false)
}

func countPerMinute(view, from, count string) string {
	return timedTable(from) + fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS SELECT window_start, %s AS n "+
		"FROM TABLE(TUMBLE(TABLE %s, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end;", view, count, from)
}

// produce publishes one row per second of some minutes, in order and to all partitions.
func (c *chain) produce(topic string, from, to int, wanted func() bool) {
	request := &weirv1.PublishRequest{Topic: topic}
	for second := from * 60; second < to*60; second++ {
		keep := wanted()
		if c.counts = append(c.counts, make([]int, max(to-len(c.counts), 0))...); keep {
			c.counts[second/60]++
		}
		at := time.Date(2024, 1, 1, 0, 0, second, 0, time.UTC).Format(time.DateTime)
		request.Records = append(request.Records, &weirv1.Record{Key: fmt.Append(nil, second%30), Value: fmt.Appendf(nil, `{"wanted":%t,"ts":%q}`, keep, at)})
	}
	_, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, c.URL()).Publish(c.ctx, connect.NewRequest(request))
	c.check(err)
}

func everyRow() bool { return true }
func noRow() bool    { return false }

// expect waits until a view has the windows of the first minutes, and compares their counts.
func (c *chain) expect(view string, minutes int) {
	c.t.Helper()
	var want [][]int
	for _, n := range c.counts[:minutes] {
		want = append(want, []int{n})
	}
	text, _ := json.Marshal(want)
	c.await("SELECT n FROM "+view+" ORDER BY window_start", string(text))
}

func (c *chain) waitFor(what string, done func() bool) {
	c.t.Helper()
	for ; !done(); time.Sleep(50 * time.Millisecond) {
		if c.ctx.Err() != nil {
			c.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (c *chain) waitForState(name string, state catalog.JobState) {
	c.t.Helper()
	c.waitFor(name+" to be "+string(state), func() bool { return c.job(name).State == state })
}

func TestSplittingAPipelineAtTopicsKeepsItsResult(t *testing.T) {
	for range testseed.Size(1, 8) {
		seed := testseed.Next(t)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			c := startChain(t, map[string]int{"a": 4, "b": 3, "merged": 1 + r.IntN(3), "final": 1 + r.IntN(3)})
			settings := func() string {
				return fmt.Sprintf("SET 'parallelism.default' = '%d';", 1+r.IntN(2))
			}
			c.filter("first", settings(), "a", "merged", "ts")
			c.filter("second", settings(), "b", "merged", "ts")
			c.filter("middle", settings(), "merged", "final", "ts")
			c.apply("live", settings()+countPerMinute("live", "final", "COUNT(*)"), false)
			points := []string{failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkPublished}
			for round, i := range r.Perm(len(points)) {
				disarm := failpoint.Fail(points[i], 1+r.IntN(4))
				for _, topic := range []string{"a", "b"} {
					c.produce(topic, 5*round, 5*round+5, func() bool { return r.IntN(4) > 0 })
				}
				switch round {
				case 1:
					c.run(0, "pipeline rescale middle --parallelism 3")
				case 2:
					c.stop()
					c.launch()
				}
				c.expect("live", 5*round+4)
				disarm()
			}
			c.produce("a", 15, 16, noRow) // only the writers' watermarks can close the last window
			c.produce("b", 15, 16, noRow)
			c.expect("live", 15)

			c.apply("live", countPerMinute("live", "final", "COUNT(*)")+"CREATE MATERIALIZED VIEW backfilled AS SELECT window_start, COUNT(wanted) AS n "+
				"FROM TABLE(TUMBLE(TABLE final, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) WHERE wanted GROUP BY window_start, window_end;", true)
			c.expect("backfilled", 15)
		})
	}
}

func TestAWriterWithUnreadInputHoldsItsReaders(t *testing.T) {
	t.Parallel()
	c := startChain(t, map[string]int{"a": 4, "b": 1, "final": 1})
	c.filter("first", "", "a", "b", "ts")
	c.filter("middle", "SET 'execution.checkpointing.mode' = 'AT_LEAST_ONCE';", "b", "final", "ts + INTERVAL '0.001' SECOND") // no time attribute
	c.run(0, "pipeline stop first")
	c.waitForState("first", catalog.JobStopped)
	c.produce("final", 0, 4, everyRow)
	c.produce("a", 0, 4, everyRow)
	c.apply("held", countPerMinute("held", "final", "COUNT(*)"), false)
	c.apply("impatient", "SET 'table.exec.source.idle-timeout' = '100 ms';"+countPerMinute("impatient", "final", "COUNT(*)"), false)
	c.await("SELECT n FROM impatient", "[[60],[60],[60]]")
	c.waitFor("the cause", func() bool {
		out, _, _ := weir(t, c.URL(), "why", "held")
		out = strings.Join(strings.Fields(out), " ")
		return strings.Contains(out, "waits for pipeline middle") && strings.Contains(out, "Pipeline first is stopped")
	})
	c.run(0, "pipeline resume first")
	c.expect("held", 3)

	c.produce("final", 4, 5, everyRow) // writers that have caught up do not hold other producers
	c.expect("held", 4)

	c.run(0, "pipeline delete first --yes")
	c.apply("later", countPerMinute("later", "b", "COUNT(*)"), false)
	c.await("SELECT n FROM later", "[[60],[60],[60]]")
}

func TestProgressWakesOnlyPipelinesWithPendingResults(t *testing.T) {
	t.Parallel()
	const sleepy = "SET 'pipeline.sleep' = '1 s';"
	c := startChain(t, map[string]int{"a": 1, "b": 1, "final": 1})
	c.filter("first", "", "a", "b", "ts")
	c.filter("middle", sleepy, "b", "final", "ts")
	c.apply("windows", sleepy+countPerMinute("windows", "final", "COUNT(*)"), false)
	c.apply("total", sleepy+timedTable("b")+"CREATE MATERIALIZED VIEW total AS SELECT COUNT(*) AS n FROM b;", false)
	c.produce("a", 0, 2, everyRow)
	c.expect("windows", 1)
	c.await("SELECT n FROM total", "[[120]]")
	for _, name := range []string{"middle", "windows", "total"} {
		c.waitForState(name, catalog.JobDormant)
	}
	attempt := c.job("total").Attempt
	c.produce("a", 2, 3, noRow)
	c.expect("windows", 2)
	if c.job("total").Attempt != attempt {
		t.Error("a pipeline without pending results was woken")
	}
}
