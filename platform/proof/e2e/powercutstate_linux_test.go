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

// Each record creates or updates a key of cutStateKeyBytes. The keys exceed the memory of the aggregation and of the view.
const (
	cutStateKeys     = 3000
	cutStateKeyBytes = 3000
)

// After every power cut, state that is read in place must match the input that survived. The cuts follow the steps that
// replace its segments.
func TestPowerCutsWithStateOnDisk(t *testing.T) {
	r, disk := newPowerCutRun(t, "--state-memory", "16", "--eager-restore", "0")
	r.pipelines = []string{"totals"}
	r.start()
	r.mustWeir(t, "", "topic", "create", "events", "--partitions", "1")
	r.apply(t, `SET 'pipeline.name' = 'totals'; SET 'state.backend.type' = 'disk';
CREATE TABLE events (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT padded, COUNT(*) AS n, SUM(id) AS total
FROM (SELECT RPAD(k, %d, '-') AS padded, id FROM events) GROUP BY padded;`, cutStateKeyBytes)
	r.must(r.publishKeys(3 * cutStateKeys))
	r.verifyKeys()
	places := []string{failpoint.MergeWritten, failpoint.BlobAside, failpoint.PartWritten, failpoint.CheckpointWritten, failpoint.CheckpointCommit}
	for cut := range *powerCuts / 2 {
		r.must(disk.Cut(r.process.Kill))
		place, hit := places[cut%len(places)], 2+r.random.IntN(3)
		if place == failpoint.MergeWritten {
			hit = 1 + r.random.IntN(2)
		}
		r.start(fmt.Sprintf("%s=%s:%d:kill", failpoint.EnvVar, place, hit))
		for ctx := within(t, patience); r.publishKeys(600) == nil; time.Sleep(100 * time.Millisecond) {
			if ctx.Err() != nil {
				t.Fatalf("the server has not reached %s", place)
			}
		}
		r.must(disk.Cut(r.process.Kill))
		r.start()
		r.must(r.publishKeys(1000))
		r.verifyKeys()
	}
	r.must(r.publishKeys(3 * cutStateKeys)) // reads nearly all state of the aggregation
	r.verifyKeys()
}

func (r *powerCutRun) publishKeys(records int) error {
	request := &weirv1.PublishRequest{Topic: "events"}
	for range records {
		request.Records = append(request.Records, &weirv1.Record{Value: fmt.Appendf(nil, `{"k":"%04d","id":%d}`, r.random.IntN(cutStateKeys), r.nextID)})
		r.nextID++
	}
	_, err := r.client.Topics.Publish(within(r.t, patience), connect.NewRequest(request))
	return err
}

func (r *powerCutRun) verifyKeys() {
	ctx := within(r.t, patience)
	input, want := r.survivors(ctx)
	r.await(ctx, fmt.Sprint("the view to match ", len(input), " records"), func() bool {
		return slices.Equal(r.ask(r.t, "SELECT SUBSTRING(padded, 1, 4), n, total FROM totals"), want)
	})
}
