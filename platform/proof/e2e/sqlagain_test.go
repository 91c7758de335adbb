package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const hourlySales = `
CREATE TABLE sales (city STRING, amount INT, sold TIMESTAMP_LTZ(3), WATERMARK FOR sold AS sold)
  WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE hourly (city STRING, ended TIMESTAMP(3), total INT) WITH ('connector' = 'topic', 'topic' = 'hourly', 'format' = 'json');
INSERT INTO hourly
  SELECT city, window_end, SUM(amount) FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(sold), INTERVAL '1' HOUR))
  GROUP BY city, window_start, window_end;
SET 'pipeline.name' = 'hourly';`

// The same script is applied again, the parallelism changes and the process is killed, all in the middle of a window.
// Each row counts once in the hourly total.
func TestAQueryKeepsItsStateThroughReapplyRescalingAndAKill(t *testing.T) {
	w := alone(t)
	w.topic(t, "sales", 1)
	w.topic(t, "hourly", 1)
	w.mustWeir(t, hourlySales, "pipeline", "apply", "-")
	sell := func(rows ...string) {
		w.mustWeir(t, strings.Join(rows, "\n"), "topic", "publish", "sales", "--format", "json")
	}
	read := func(n uint64) {
		w.waitFor(t, "hourly", "to read the sales", func(s *weirv1.PipelineStatus) bool {
			return s.Pipeline.State == "running" && s.LastCheckpoint.GetPublished() && s.RecordsIn >= n
		})
	}
	sell(`{"city":"Oslo","amount":1,"sold":"2026-03-01T10:05:00Z"}`, `{"city":"Rome","amount":10,"sold":"2026-03-01T10:06:00Z"}`)
	read(2)
	w.mustWeir(t, hourlySales, "pipeline", "apply", "-")
	if out := w.mustWeir(t, hourlySales, "pipeline", "diff", "-"); !strings.Contains(out, "would not change") {
		t.Errorf("its difference to itself: %s", out)
	}
	operator := regexp.MustCompile(`window_\w+`).FindString(w.mustWeir(t, "", "pipeline", "plan", "hourly"))
	eventually(t, `"sum": 10`, func() string {
		out, _ := w.weir(t, "", "state", "get", "hourly", operator, "Rome", "-o", "json") // the state is empty until the next checkpoint
		return out
	})
	w.refusedWeir(t, "only keyed state can be read live", "", "state", "get", "hourly", operator, "Rome", "--live")
	w.mustWeir(t, "", "pipeline", "rescale", "hourly", "--parallelism", "3")
	sell(`{"city":"Oslo","amount":2,"sold":"2026-03-01T10:59:59Z"}`)
	read(1)
	w.process.Kill()
	var err error
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	sell(`{"city":"Oslo","amount":4,"sold":"2026-03-01T10:30:00Z"}`, `{"city":"Oslo","amount":100,"sold":"2026-03-01T11:00:00Z"}`)
	const want = `{"city":"Oslo","ended":"2026-03-01T11:00:00","total":7}
{"city":"Rome","ended":"2026-03-01T11:00:00","total":10}`
	eventually(t, want, func() string {
		return sorted(w.mustWeir(t, "", "topic", "read", "hourly", "--from", "start", "--until-end"))
	})
}

// eventually waits until a string contains the expected text.
func eventually(t *testing.T, want string, get func() string) {
	t.Helper()
	got := get()
	for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(got, want); got = get() {
		if time.Now().After(deadline) {
			t.Fatalf("got\n%s\nwant\n%s", got, want)
		}
		time.Sleep(pollEvery)
	}
}

func sorted(text string) string {
	lines := strings.Fields(text)
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// A module's function counts in an ad hoc query as it does in a pipeline.
func TestAnAdHocQueryCallsAModuleFunction(t *testing.T) {
	w := together(t)
	w.topic(t, "drawn", 1)
	w.mustWeir(t, `{"key":1,"value":5,"pad":""}`+"\n"+`{"key":2,"value":7,"pad":""}`+"\n"+`{"key":1,"value":6,"pad":""}`, "topic", "publish", "drawn", "--format", "json")
	out := w.mustWeir(t, "", "sql", "-o", "csv", "-e", `CREATE TABLE drawn (key BIGINT, `+"`value`"+` BIGINT, pad STRING) WITH ('connector' = 'topic', 'topic' = 'drawn', 'format' = 'json');
CREATE FUNCTION counted RETURNS TABLE (key BIGINT, count BIGINT, sum BIGINT) LANGUAGE WASM AS 'guest#count_sum';
SELECT key, MAX(count) AS n, MAX(sum) AS total FROM counted(TABLE drawn) GROUP BY key`)
	if got := sorted(out); got != "1,2,11\n2,1,7\nkey,n,total" {
		t.Errorf("got %s", got)
	}
}
