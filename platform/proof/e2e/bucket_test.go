package e2e

import (
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/control/storeowner"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// The bucket outlives the processes, which die while a part is written, before
// its commit and after it.
func TestStateInABucketLosesAndDoublesNothingAndCostsOneDataObjectACheckpoint(t *testing.T) {
	testseed.SkipUnlessFull(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	bucket := s3test.New(t)
	w := alone(t, "--blob", bucket.URL(s3test.Bucket, "weir"))
	uid, streams := w.applyChaos(t)
	load := NewWorkload(29, 40_000, 5_000, 8)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	for i, place := range []string{failpoint.PartWritten, failpoint.CheckpointWritten, failpoint.CheckpointCommit} {
		w.restartAt(t, Death{Place: place, Nth: 2})
		feed.Allow(0.3 * float64(i+1))
		w.awaitDeath(t)
	}
	w.restartAt(t, Death{})
	// What the process wrote and read is in its data folder.
	before := len(bucket.Requests())
	w.process.Kill()
	w.restartAt(t, Death{})
	w.state(t, "chaos", "running")
	for _, r := range bucket.Requests()[before:] {
		if fetchesState(r) {
			t.Errorf("after a restart %s was fetched", r.Key)
		}
	}
	feed.Allow(1)
	w.verdict(t, feed, streams, load)
	checkObjects(t, bucket.Requests(), uid)
}

// Manifests are the leader's, which is another process with another cache.
func TestAWorkerThatStartsAgainReadsNothingFromTheBucket(t *testing.T) {
	testseed.SkipUnlessFull(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	bucket := s3test.New(t)
	w := alone(t, "--role", "controller,gateway", "--blob", bucket.URL(s3test.Bucket, "weir"))
	works := worker(t, w.setup, "works", "")
	if err := works.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, streams := w.applyChaos(t)
	load := NewWorkload(37, 60_000, 20_000, 8)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	merges := func() (n int) {
		for _, r := range bucket.Requests() {
			if r.Data() && strings.Contains(r.Key, "/merge/") {
				n++
			}
		}
		return n
	}
	for part, last := 0.1, uint64(0); merges() < 2; part += 0.02 { // each has a checkpoint of its own
		if part > 0.95 {
			t.Fatalf("%d merges were written to the bucket", merges())
		}
		feed.Allow(part)
		last = w.waitFor(t, "chaos", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool { return s.LastCheckpoint.GetId() > last }).LastCheckpoint.Id
	}
	still := func() int { // once nobody asks for anything any more
		for n := -1; ; <-time.After(3 * time.Second) {
			if now := len(bucket.Requests()); now == n {
				return n
			} else {
				n = now
			}
		}
	}
	before := still()
	works.Kill()
	if err := works.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.state(t, "chaos", "running")
	still()
	for _, r := range bucket.Requests()[before:] {
		if fetchesState(r) {
			t.Errorf("after a restart %s was fetched", r.Key)
		}
	}
	feed.Allow(1)
	w.verdict(t, feed, streams, load)
}

// fetchesState reports whether a request reads an object that could have been cached. Claims are never cached.
func fetchesState(r s3test.Request) bool {
	return r.Method == http.MethodGet && r.Key != "" && !strings.Contains(r.Key, "weir-probe/") && !strings.HasPrefix(r.Key, "weir/"+storeowner.Prefix)
}

// checkObjects holds what was written: by checkpoint, at most a manifest and an
// object of data for each worker. No checkpoint waits for merges, so they do not count.
func checkObjects(t *testing.T, requests []s3test.Request, uid string) {
	t.Helper()
	data, manifests := map[string]int{}, map[string]int{}
	for _, r := range requests {
		rest, ours := strings.CutPrefix(r.Key, "weir/"+uid+"/")
		if !r.Data() || !ours || strings.Contains(rest, "/merge/") {
			continue
		}
		checkpoint, name, _ := strings.Cut(rest, "/")
		if strings.Contains(name, "/manifest-") {
			manifests[checkpoint]++
		} else {
			data[checkpoint+" of "+path.Dir(name)]++
		}
	}
	total := 0
	for part, n := range data {
		total += n
		if n > 1 {
			t.Errorf("the part %s has %d objects of data", part, n)
		}
	}
	for checkpoint, n := range manifests {
		if n > 1 {
			t.Errorf("checkpoint %s has %d manifests", checkpoint, n)
		}
	}
	if len(manifests) < 4 || total == 0 {
		t.Errorf("%d manifests and %d objects of data were seen: the test looks at nothing", len(manifests), total)
	}
	t.Logf("%d requests in all; %d checkpoints wrote %d objects of data", len(requests), len(manifests), total)
}
