package compat

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

var record = flag.String("record", "", "with -run Record, the commit in .ci/released whose recordings in testdata are regenerated")

// releaseToRecord returns the commit that -record names, and skips the test without that flag.
func releaseToRecord(t *testing.T) string {
	t.Helper()
	if *record == "" {
		t.Skip("only with -record COMMIT")
	}
	for _, commit := range releasedCommits(t) {
		if strings.HasPrefix(commit, *record) {
			must(t, os.MkdirAll(recording(commit, ""), 0o755))
			return commit
		}
	}
	t.Fatalf("commit %s is not listed in .ci/released", *record)
	return ""
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRecordGraphs(t *testing.T) {
	commit := releaseToRecord(t)
	names := []string{"graphs.json"}
	if commit != firstRelease {
		names = append(names, "sqlgraphs.json")
	}
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(released(t, commit).dir, name))
		must(t, err)
		must(t, writeCompressed(recording(commit, name+".zst"), text))
	}
}

func TestRecordData(t *testing.T) {
	commit := releaseToRecord(t)
	if commit == firstRelease || commit == secondRelease {
		t.Skip("this release lacks the features that are recorded")
	}
	r := released(t, commit)
	for _, store := range objectStores {
		t.Run(store, func(t *testing.T) { recordServer(t, r, store, recording(commit, store+".tar.zst")) })
	}
	t.Run("workflow", func(t *testing.T) { recordWorkflow(t, r, commit) })
}

// recordServer archives the data directory and the bucket of a released server that was killed. With a local object
// store, a sink has committed output that is not yet published. With a bucket, a checkpoint exists only in the log.
func recordServer(t *testing.T, r *release, store, target string) {
	bucket := newBucket(t)
	s := newFeatureSite(t, store, bucket, "--dead-letter-age", "0")
	s.serve(r.binary)
	n := notes{Tokens: s.makeTokens()}
	logged := features()[0]
	for _, f := range features()[1:] {
		f.open(s)
	}
	if store == "local" {
		logged.open(s)
		s.open(r, shop())
		s.openSQL()
		n.Savepoint = s.savepoint("sums")
		s.die(totals())
	} else {
		logged.create(s)
		s.weir(logged.file, "pipeline", "apply", "-")
		s.state(logged.name, "running")
		s.savepoint(logged.name) // the first checkpoint is in the bucket
		bucket.Inject(func(r s3test.Request) s3test.Fault {
			if r.Method == http.MethodPut {
				return s3test.Away
			}
			return nil
		})
		logged.advance(s, 0)
		status, err := s.client.Status(t.Context(), logged.name)
		if must(t, err); !blob.InLog(status.GetLastCheckpoint().GetManifest()) {
			t.Fatalf("the last checkpoint is not in the checkpoint log: %v", status)
		}
		s.process.Kill()
	}
	n.Cursor = s.cursor
	text, err := json.Marshal(n)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.Dir, "notes.json"), text, 0o644))
	saveBucket(t, bucket, filepath.Join(s.Dir, "bucket"))
	s.archive(target, "data", "bucket", "notes.json")
}

// archive writes some files of a site to a recording.
func (s *site) archive(target string, files ...string) {
	archive := filepath.Join(s.t.TempDir(), "server.tar")
	if out, err := command(s.t.Context(), s.Dir, "tar", append([]string{"--exclude", "data/cache", "--exclude", "data/audit.log", "-cf", archive}, files...)...); err != nil {
		s.t.Fatal(err, out)
	}
	text, err := os.ReadFile(archive)
	must(s.t, err)
	must(s.t, writeCompressed(target, text))
}

// extract is the inverse of archive.
func (s *site) extract(path string) {
	text, err := readCompressed(path)
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(s.Dir, "server.tar"), text, 0o644))
	if out, err := command(s.t.Context(), s.Dir, "tar", "-xf", "server.tar"); err != nil {
		s.t.Fatal(err, out)
	}
}

func TestRecordedServersResumeExactlyOnce(t *testing.T) {
	eachCommit(t, recordedReleases(t), func(t *testing.T, commit string) {
		for _, store := range objectStores {
			t.Run(store, func(t *testing.T) { resumeRecordedServer(t, store, recording(commit, store+".tar.zst")) })
		}
	})
}

// unpackRecording returns a site with a recorded data directory. The objects of its bucket are in the directory "bucket".
func unpackRecording(t *testing.T, store, path string, bucket *s3test.Server) (*site, notes) {
	t.Helper()
	s := newFeatureSite(t, store, bucket)
	s.extract(path)
	n := readNotes(t, filepath.Join(s.Dir, "notes.json"))
	s.cursor = n.Cursor
	return s, n
}

func resumeRecordedServer(t *testing.T, store, path string) {
	bucket := newBucket(t)
	s, n := unpackRecording(t, store, path, bucket)
	loadBucket(t, bucket, filepath.Join(s.Dir, "bucket"))
	s.serve(today(t))
	s.check(n.Tokens)
	for _, f := range features() {
		f.advance(s, 1)
		s.unchanged(&f.part)
	}
	if store != "local" {
		return
	}
	for _, p := range shop() {
		s.takeOver(p, opened, later)
	}
	s.letter()
	s.repeat(sums(), n.Savepoint)
	s.viewsHold(opened)
	s.unchanged(viewsSQL())
	s.feed(viewsSQL(), later)
	s.viewsHold(later)
	s.takeOver(windowsSQL(), opened, later)
	s.takeOver(joinsSQL(), opened, later)
}

// workflowSource is the C workflow of the conformance suite. Its signal has no timeout, which would expire in a recording.
const workflowSource = `#define WEIR_IMPLEMENTATION
#include "weir.h"
#define weir_start_signal(c, name, timeout) weir_start_signal(c, name, WEIR_NO_TIMEOUT)
#include "../conformance/cases/workflows/workflows.c"
WEIR_MODULE(WORKFLOWS);
`

// recordWorkflow creates a backup with a suspended workflow. A data directory would not do, because the topics of
// functions expire after a week. sdk/conformance tests the workflows of the other SDKs, whose modules are large.
func recordWorkflow(t *testing.T, r *release, commit string) {
	root, err := e2e.Root()
	must(t, err)
	source := t.TempDir()
	must(t, unpackSource(t.Context(), root, commit, source))
	sdk := filepath.Join(source, "sdk", "c")
	must(t, os.WriteFile(filepath.Join(sdk, "orders.c"), []byte(workflowSource), 0o644))
	if out, err := command(t.Context(), sdk, "sh", "build.sh", "orders.c"); err != nil {
		t.Fatal(err, out)
	}
	file, err := os.ReadFile(filepath.Join(source, "sdk/conformance/cases/workflows/pipeline.yaml"))
	must(t, err)
	s := newSite(t)
	s.serve(r.binary)
	s.weir("", "module", "push", filepath.Join(sdk, "orders.wasm"))
	s.weir("", "topic", "create", "events", "--partitions", "1")
	s.weir(strings.Replace(string(file), "MODULE", "orders", 1), "pipeline", "apply", "-")
	s.weir("", "function", "send", "conformance/order/ann", "--json", `{"amount":30}`)
	s.workflowAwaits("signal conformance/approval")
	must(t, os.WriteFile(recording(commit, "workflow.backup"), []byte(s.weir("", "backup", "create", "-")), 0o644))
}

func (s *site) workflowAwaits(step string) {
	s.t.Helper()
	s.await("a workflow that awaits "+step, func() (bool, string) {
		out, _ := s.try("", "function", "workflow", "list") // fails while the pipeline starts
		return strings.Contains(out, step), out
	})
}

func TestRecordedWorkflowsFinish(t *testing.T) {
	t.Parallel()
	eachCommit(t, recordedReleases(t), func(t *testing.T, commit string) {
		s := newSite(t)
		s.serve(today(t))
		s.weir("", "backup", "restore", recording(commit, "workflow.backup"), "--positions", "start")
		s.weir("", "pipeline", "resume", "workflows")
		s.weir("", "function", "send", "conformance/order/ann", "--typename", "conformance/approval", "--json", `{"by":"bob"}`)
		s.workflowAwaits("sleep for 1h")
		// The replay does not repeat the event "accepted", and uses the recorded reply of the workflow's call.
		s.holds("events", []string{`{"event":"bob","n":30}`})
		shipping := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "shipped") }))
		defer shipping.Close()
		file, err := os.ReadFile("../../../sdk/conformance/cases/workflows/pipeline.yaml")
		must(t, err)
		s.weir(strings.NewReplacer("MODULE", "orders", "http://127.0.0.1:1", shipping.URL).Replace(string(file)), "pipeline", "apply", "-")
		s.workflowAwaits("sleep for 1h")
		s.weir("", "function", "workflow", "cancel", "conformance/order/ann") // the handler continues after its sleep
		s.await("the end of the workflow", func() (bool, string) {
			events, handlers := s.read("events"), s.weir("", "function", "workflow", "list")
			return len(events) == 2 && strings.Contains(events[1], "shipped") && !strings.Contains(handlers, "ann"), fmt.Sprint(events, handlers)
		})
	})
}

func openBucket(t *testing.T, bucket *s3test.Server) blob.Store {
	t.Helper()
	objects, err := bloburl.Open(t.Context(), bucket.URL(s3test.Bucket, ""), bloburl.Options{})
	must(t, err)
	t.Cleanup(func() { must(t, objects.Close()) })
	return objects
}

// saveBucket copies the objects of a bucket into a directory.
func saveBucket(t *testing.T, bucket *s3test.Server, dir string) {
	t.Helper()
	objects := openBucket(t, bucket)
	for info, err := range objects.List(t.Context(), "") {
		must(t, err)
		content, err := blob.ReadRange(t.Context(), objects, info.Name, 0, -1)
		must(t, err)
		path := filepath.Join(dir, info.Name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, content, 0o644))
	}
}

// loadBucket copies the files of a directory into a bucket.
func loadBucket(t *testing.T, bucket *s3test.Server, dir string) {
	t.Helper()
	objects := openBucket(t, bucket)
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			_, err = blob.PutBytes(t.Context(), objects, name, content)
		}
		return err
	}))
}

func writeCompressed(path string, content []byte) error {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	return os.WriteFile(path, encoder.EncodeAll(content, nil), 0o644)
}

func readCompressed(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(content, nil)
}
