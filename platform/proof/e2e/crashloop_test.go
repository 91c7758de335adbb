package e2e

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// A server that crashes within seconds of each start must still delete old checkpoints, and must not need disk space for a
// copy of the state.
func TestACrashLoopNeedsNoAdditionalDiskSpace(t *testing.T) {
	t.Parallel()
	const rounds, keysPerRound, randomKeyBytes = 8, 8000, 16
	random := rand.New(rand.NewPCG(testseed.Next(t), 1))
	w := alone(t)
	w.topic(t, "events", 1)
	uid := w.apply(t, `SET 'pipeline.name' = 'counts'; SET 'state.backend.type' = 'disk'; SET 'parallelism.default' = '1';
CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE MATERIALIZED VIEW counts AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;`)
	ctx := within(t, patience)
	for round := range rounds {
		request := &weirv1.PublishRequest{Topic: "events"}
		for range keysPerRound {
			request.Records = append(request.Records, &weirv1.Record{Value: fmt.Appendf(nil, `{"k":"%x%x"}`, random.Uint64(), random.Uint64())})
		}
		if _, err := w.client.Topics.Publish(ctx, connect.NewRequest(request)); err != nil {
			t.Fatal(err)
		}
		for want := []string{fmt.Sprintf("[%d]", (round+1)*keysPerRound)}; !slices.Equal(w.ask(t, "SELECT COUNT(*) FROM counts"), want); {
			if err := pause(ctx, pollEvery); err != nil {
				t.Fatal(err)
			}
		}
	}
	for garbage := true; garbage; {
		w.process.Kill()
		var err error
		if w.process, err = w.setup.Start(ctx); err != nil {
			t.Fatal(err)
		}
		w.state(t, "counts", "running")
		time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
		if got, state := bytesBelow(filepath.Join(w.setup.DataDir(), "cache", "state")), int64(rounds*keysPerRound*randomKeyBytes); got > state/2 {
			t.Errorf("the restore has written %d bytes of temporary files for about %d bytes of state", got, state)
		}
		garbage = w.hasGarbage(t, "counts", uid)
		if garbage && ctx.Err() != nil {
			t.Fatal("the files of old checkpoints were not deleted")
		}
	}
}

// hasGarbage reports whether a pipeline has files that no retained checkpoint needs, or whether they are being deleted.
func (w *world) hasGarbage(t *testing.T, pipeline, uid string) bool {
	ctx := within(t, patience)
	r, err := w.client.Pipelines.ListCheckpoints(ctx, connect.NewRequest(&weirv1.ListCheckpointsRequest{Namespace: Namespace, Name: pipeline}))
	if err != nil {
		t.Fatal(err)
	}
	var retained []uint64
	for _, cp := range r.Msg.GetCheckpoints() {
		retained = append(retained, cp.GetId())
	}
	files, err := OpenFiles(ctx, w.setup.BlobURL(), uid)
	if err != nil {
		return true
	}
	defer files.Close()
	orphans, _ := files.Orphans(retained)
	return len(orphans) > 0
}

func bytesBelow(dir string) (n int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			n += info.Size()
		}
		return nil
	}) // the directory need not exist
	return n
}
