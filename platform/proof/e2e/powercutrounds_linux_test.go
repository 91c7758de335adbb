package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/scheduler"
)

// With this many busy pipelines, checkpoints share their writes, syncs and Raft entries. Each cut interrupts such a round
// at one step of a commit, and every output must then equal the input that survived.
func TestPowerCutsDuringRounds(t *testing.T) {
	const pipelines = scheduler.DefaultRoundsFrom + 2
	r, disk := newPowerCutRun(t)
	r.start()
	r.mustWeir(t, "", "topic", "create", "events", "--partitions", "1")
	for i := range pipelines {
		name := fmt.Sprint("copy", i)
		r.pipelines = append(r.pipelines, name)
		r.mustWeir(t, "", "topic", "create", name, "--partitions", "1")
		r.apply(t, `SET 'pipeline.name' = '%s';
CREATE TABLE events (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE TABLE copies (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');
INSERT INTO copies SELECT * FROM events;`, name)
	}
	places := []string{failpoint.BlobAside, failpoint.CheckpointWritten, failpoint.CheckpointCommit, failpoint.SinkChunkPublished, failpoint.SinkPublished}
	for cut := range *powerCuts / 2 {
		r.must(disk.Cut(r.process.Kill))
		place := places[cut%len(places)]
		r.start(fmt.Sprintf("%s=%s:%d:kill", failpoint.EnvVar, place, 5*pipelines+r.random.IntN(3*pipelines)))
		ctx := within(t, patience)
		for r.publish(ctx) == nil {
			time.Sleep(20 * time.Millisecond)
		}
		if ctx.Err() != nil {
			t.Fatalf("the server has not reached %s", place)
		}
		r.must(disk.Cut(r.process.Kill))
		r.start()
		r.must(r.publish(ctx))
		input, _ := r.survivors(ctx)
		r.awaitCopies(ctx, input, r.pipelines...)
	}
}
