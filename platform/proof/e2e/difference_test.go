package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

// The server is killed during the cutover of a backfill. A changelog sink still receives the difference exactly once.
func TestADifferenceIsWrittenOnceThroughAKill(t *testing.T) {
	for _, place := range []string{failpoint.WayMade, failpoint.NameTaken, failpoint.DifferenceEmitted} {
		t.Run(place, func(t *testing.T) {
			w := alone(t, "--nats-max-bytes", "1GiB")
			w.topic(t, "numbers", 3)
			w.topic(t, "sums", 2)
			const sums = "CREATE TABLE sums (k BIGINT, total BIGINT) WITH ('connector' = 'topic', 'topic' = 'sums', 'format' = 'changelog-json');\n"
			const script = "SET 'pipeline.name' = 'sums'; SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '50 ms';\n" + sums +
				"CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');\n" +
				"INSERT INTO sums SELECT MOD(n, %d), SUM(n) FROM numbers GROUP BY MOD(n, %[1]d);"
			published := 0
			publish := func() {
				var records []*weirv1.Record
				for range 100 {
					published++
					records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"n":%d}`, published)})
				}
				w.publish(t, "numbers", records)
			}
			// A difference that is lost or repeated changes the number of rows.
			await := func(groups int) {
				t.Helper()
				want := []string{fmt.Sprintf("[%d,%d]", groups, published*(published+1)/2)}
				for deadline := time.Now().Add(patience); ; time.Sleep(pollEvery) {
					got := w.ask(t, sums+"SELECT COUNT(*), SUM(total) FROM sums")
					if slices.Equal(got, want) {
						return
					}
					if time.Now().After(deadline) {
						t.Fatalf("the number of rows and their sum are %v, want %v", got, want)
					}
				}
			}
			w.apply(t, script, 7)
			publish()
			await(7)

			w.restart(t, failpoint.EnvVar+"="+place+":1:kill")
			request := &weirv1.ApplyPipelineRequest{Namespace: Namespace, File: fmt.Sprintf(script, 3), Backfill: true}
			publish()
			if _, err := w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(request)); err != nil {
				t.Fatal(err)
			}
			select {
			case <-w.process.Ended():
			case <-time.After(patience):
				t.Fatal("the cutover did not start")
			}
			var err error
			if w.process, err = w.setup.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			publish()
			await(3)
		})
	}
}
