package e2e

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
)

// blobsPath is where controllers hand out objects.
const blobsPath = "/weir.internal/blobs/"

// hidden takes the word out of the folder of objects by which a worker on the same
// machine knows it: to the worker it is on another one.
func hidden(t *testing.T, s Setup) {
	t.Helper()
	if err := os.Remove(filepath.Join(s.BlobDir(), ".cluster")); err != nil {
		t.Fatal(err)
	}
}

func TestAWorkerWithoutTheFolderOfObjectsLosesAndDoublesNothingThroughDeaths(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t, "--role", "controller,gateway")
	hidden(t, w.setup)
	far := worker(t, w.setup, "far", "")
	if err := far.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if text := logOf(t, far); !strings.Contains(text, "accessing it through the controllers") {
		t.Fatalf("it sees the folder:\n%s", text)
	}
	_, streams := w.applyChaos(t)
	load := NewWorkload(31, 40_000, 5_000, 8)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	for i, place := range []string{failpoint.PartWritten, failpoint.CommitNoticed} {
		far.Kill()
		if err := far.Start(t.Context(), Death{Place: place, Nth: 2}.env()...); err != nil {
			t.Fatal(err)
		}
		feed.Allow(0.4 * float64(i+1))
		select {
		case <-far.process.Ended():
		case <-within(t, patience).Done():
			t.Fatalf("%s was not reached:\n%s", place, logOf(t, far))
		}
	}
	if err := far.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	feed.Allow(1)
	if err := feed.Wait(); err != nil {
		t.Fatal(err)
	}
	w.allOut(t, streams, load)
	// Nothing moves any more: what the task on the other process holds is what its checkpoint has.
	if now, kept := w.entriesOf(t, "k00008", "--live"), w.entriesOf(t, "k00008"); len(now) == 0 || !reflect.DeepEqual(now, kept) {
		t.Errorf("the task holds %v, its checkpoint %v", now, kept)
	}
	if now, kept := w.dumped(t, "--live"), w.dumped(t); len(now) < 1000 || !maps.Equal(now, kept) {
		t.Errorf("the tasks hold %d entries, their checkpoint %d, or others", len(now), len(kept))
	}
	w.verdict(t, feed, streams, load)
	if kept, err := filepath.Glob(filepath.Join(far.Flag("--data-dir"), "cache", "blobs", "*", "*")); err != nil || len(kept) == 0 {
		t.Errorf("its cache has %d chunks, %v", len(kept), err)
	}
}

// entriesOf is what the first stage holds for a key, without its origin.
func (w *world) entriesOf(t *testing.T, key string, flags ...string) []map[string]any {
	t.Helper()
	var read struct{ Entries []map[string]any }
	if err := json.Unmarshal([]byte(w.mustWeir(t, "", append([]string{"state", "get", "chaos", "chaos", key, "-o", "json"}, flags...)...)), &read); err != nil {
		t.Fatal(err)
	}
	for _, e := range read.Entries {
		delete(e, "checkpoint")
	}
	return read.Entries
}

// dumped are the entries that the first stage holds, each with how often it was shown.
func (w *world) dumped(t *testing.T, flags ...string) map[string]int {
	t.Helper()
	entries := map[string]int{}
	for line := range strings.Lines(w.mustWeir(t, "", append([]string{"state", "dump", "chaos", "chaos", "-n", "0", "-o", "json"}, flags...)...)) {
		_, entry, _ := strings.Cut(line, `"savepoint"`) // without its origin
		entries[entry]++
	}
	return entries
}

// applyChaos makes the pipeline that chaos tests run, with its topics and module.
func (w *world) applyChaos(t *testing.T) (uid string, streams map[string]string) {
	t.Helper()
	return w.applyChaosFile(t, pipelineFile(2, 200*time.Millisecond, ""))
}

func (w *world) applyChaosFile(t *testing.T, file string) (uid string, streams map[string]string) {
	t.Helper()
	if err := w.client.PushModule(t.Context(), "guest", built.guest); err != nil {
		t.Fatal(err)
	}
	streams = map[string]string{}
	for _, name := range rescaleTopics {
		streams[name] = w.topic(t, name, 8)
	}
	p, err := w.client.Apply(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	return p.Uid, streams
}

// verdict waits until all is fed and has come out, and holds that against the models.
// The pipeline is stopped then: what came later would be double.
func (w *world) verdict(t *testing.T, feed *Feed, streams map[string]string, load *Workload) {
	t.Helper()
	if err := feed.Wait(); err != nil {
		t.Fatal(err)
	}
	for ctx := within(t, 2*patience); ; {
		// Lag is of what tasks have looked at, so all may be read without being out yet.
		w.waitFor(t, "chaos", "to have read all", func(s *weirv1.PipelineStatus) bool {
			return s.LagRecords == 0 && s.RecordsIn > 0 && s.Pipeline.State == "running"
		})
		if err := w.client.Stop(t.Context(), "chaos"); err != nil {
			t.Fatal(err)
		}
		w.state(t, "chaos", "stopped")
		first, second := NewFirstStage(load), NewSecondStage(load)
		if _, err := ReadStream(t.Context(), w.nc, streams["reached"], 1, first.Visit); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadStream(t.Context(), w.nc, streams["totals"], 1, second.Visit); err != nil {
			t.Fatal(err)
		}
		if first.Done() && second.Done() || pause(ctx, pollEvery) != nil {
			if err := errors.Join(first.Verdict(nil), second.Verdict()); err != nil {
				t.Error(err)
			}
			return
		}
		if err := w.client.Resume(t.Context(), "chaos"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestObjectsAreForWorkersAndDeletedByControllersOnly(t *testing.T) {
	s, admin := gated(t)
	role := func(name string) string { return s.as(t, admin, "", "token", "create", "--role", name) }
	name := blobsPath + "test/object"
	deploy, work := role("deploy"), role("worker")
	for _, c := range []struct {
		token, method, path string
		want                int
	}{
		{"", "GET", name, http.StatusUnauthorized},
		{deploy, "GET", name, http.StatusForbidden},
		{deploy, "PUT", name, http.StatusForbidden},
		{work, "GET", name, http.StatusNotFound},
		{work, "PUT", name, http.StatusCreated},
		{work, "PUT", name, http.StatusConflict},
		{work, "GET", name, http.StatusOK},
		{work, "DELETE", name, http.StatusMethodNotAllowed},
		{work, "GET", blobsPath + ".cluster", http.StatusBadRequest},
	} {
		r, err := http.NewRequestWithContext(t.Context(), c.method, s.URL()+c.path, strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		if c.token != "" {
			r.Header.Set("Authorization", "Bearer "+c.token)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != c.want {
			t.Errorf("%s %s: %s, want %d", c.method, c.path, resp.Status, c.want)
		}
	}
}
