package file

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// contentsOf reads every file with a prefix, by the rest of its key.
func contentsOf(t *testing.T, remote Remote, prefix string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for f, err := range remote.List(t.Context(), prefix, "") {
		if err != nil {
			t.Fatal(err)
		}
		r, err := remote.Open(t.Context(), f.Key, 0)
		if err != nil {
			t.Fatal(err)
		}
		all[strings.TrimPrefix(f.Key, prefix)], err = io.ReadAll(r)
		if err := errors.Join(err, r.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func copyFiles(t *testing.T, from Remote, fromPrefix string, to Remote, toPrefix string) {
	t.Helper()
	for name, content := range contentsOf(t, from, fromPrefix) {
		if err := to.Create(t.Context(), toPrefix+name, content); err != nil {
			t.Fatal(err)
		}
	}
}

// checkFailover runs the rollback suite. All sinks fail over to the location that replicate returns.
func checkFailover(t *testing.T, remote Remote, path string, replicate func() (Remote, string)) {
	var sinks []*Sink
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink {
				sinks = append(sinks, sinkOf(t, SinkConfig{Path: path, Bucket: remote, RollBytes: 1}))
				return sinks[len(sinks)-1]
			},
			Rows: numberedRows(),
			Visible: func(t *testing.T) (rows []string) {
				for name, content := range contentsOf(t, remote, path) {
					if !strings.HasPrefix(name, "rollback-sink-") {
						t.Errorf("the directory contains %q, which is not a data file", name)
					}
					rows = append(rows, strings.Fields(string(content))...)
				}
				return rows
			},
		},
		Snapshot: func(*testing.T) func() {
			replica, replicaPath := replicate()
			return func() {
				remote, path = replica, replicaPath
				for _, s := range sinks {
					s.cfg.Bucket, s.cfg.Path = remote, path
				}
			}
		},
		IgnoresMissingMarks: true,
	})
}

func minioBucket(t *testing.T) *bucket.Files {
	server := miniotest.Shared(t)
	files, err := bucket.OpenFiles(server.Bucket(t), bucket.Access{Endpoint: server.Endpoint(), Region: miniotest.Region, KeyID: miniotest.Key, Secret: miniotest.Secret}, bucket.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestAFailoverToAnOlderBucketIsDetected(t *testing.T) {
	primary, replica := minioBucket(t), minioBucket(t)
	checkFailover(t, primary, "out/", func() (Remote, string) {
		copyFiles(t, primary, "", replica, "")
		return replica, "out/"
	})
}

// publishRow publishes a transaction of the writer p.s.0 that follows the given marks.
func publishRow(t *testing.T, s *Sink, checkpoint uint64, previous []connector.Mark) connector.Transaction {
	t.Helper()
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	writeRows(t, w, 0, 1)
	txn, err := w.Prepare(t.Context(), checkpoint)
	txn.Previous = previous
	if err := errors.Join(err, s.Publish(t.Context(), txn)); err != nil {
		t.Fatal(err)
	}
	return txn
}

func removeFiles(t *testing.T, files *bucket.Files, prefix string) {
	t.Helper()
	for name := range contentsOf(t, files, prefix) {
		if err := files.Remove(t.Context(), prefix+name); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDeletedObjectsAreNotARollback(t *testing.T) {
	files := minioBucket(t)
	s := sinkOf(t, SinkConfig{Path: "out/", Bucket: files, RollBytes: 1})
	marks := publishRow(t, s, 2, publishRow(t, s, 1, nil).Marks).Marks
	for _, prefix := range []string{"out/", ""} { // by a consumer, and by a lifecycle rule of the whole bucket
		removeFiles(t, files, prefix)
		if err := s.CheckMarks(t.Context(), marks); err != nil {
			t.Errorf("without the objects under %q: %v", prefix, err)
		}
	}
}

func TestADelayedPublisherCannotLowerAMarkInABucket(t *testing.T) {
	server := s3test.New(t)
	files := filesOf(t, server, s3test.Secret, nil)
	s := sinkOf(t, SinkConfig{Path: "out/", Bucket: files, RollBytes: 1})
	w := publishRow(t, s, 1, nil).Writer
	server.Inject(func(r s3test.Request) s3test.Fault {
		if r.Method != http.MethodPut || !strings.HasPrefix(r.Key, markDirectory) {
			return nil
		}
		return func(response http.ResponseWriter, r *http.Request, serve http.Handler) {
			server.Inject(nil)
			if err := s.markStore().raise(r.Context(), w, 3); err != nil {
				t.Error(err)
			}
			serve.ServeHTTP(response, r)
		}
	})
	publishRow(t, s, 2, nil)
	if marks, err := s.ReadMarks(t.Context(), w); err != nil || len(marks) != 1 || marks[0].Checkpoint != 3 {
		t.Errorf("got %+v, %v; want checkpoint 3", marks, err)
	}
}

func TestASinkThatCannotWriteMarksKeepsWorkingAndWarns(t *testing.T) {
	for name, c := range map[string]struct {
		path   string
		denied func(r *http.Request, checkpoint uint64) bool // a request for a mark
	}{
		"access to the directory only": {"out/", func(*http.Request, uint64) bool { return true }},
		"no overwrites":                {"out/", func(r *http.Request, _ uint64) bool { return r.Header.Get("If-Match") != "" }},
		"writing is revoked":           {"out/", func(r *http.Request, checkpoint uint64) bool { return checkpoint > 1 && r.Method == http.MethodPut }},
		"the root of the bucket":       {"", func(*http.Request, uint64) bool { return false }},
	} {
		t.Run(name, func(t *testing.T) {
			server, log := s3test.New(t), &bytes.Buffer{}
			files := filesOf(t, server, s3test.Secret, nil)
			restarted := func() *Sink {
				return sinkOf(t, SinkConfig{Path: c.path, Bucket: files, RollBytes: 1, Log: slog.New(slog.NewTextHandler(log, nil))})
			}
			var marks []connector.Mark
			for checkpoint := uint64(1); checkpoint <= 3; checkpoint++ {
				server.Inject(func(request s3test.Request) s3test.Fault {
					return func(w http.ResponseWriter, r *http.Request, serve http.Handler) {
						if strings.HasPrefix(request.Key, markDirectory) && c.denied(r, checkpoint) {
							http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
						} else {
							serve.ServeHTTP(w, r)
						}
					}
				})
				removeFiles(t, files, c.path)
				marks = publishRow(t, restarted(), checkpoint, marks).Marks
				if found := contentsOf(t, files, c.path); len(found) != 1 {
					t.Errorf("after checkpoint %d, the directory contains %q", checkpoint, found)
				}
			}
			if !strings.Contains(log.String(), "cannot check") {
				t.Errorf("the log is %q", log)
			}
			server.Inject(nil)
			if err := restarted().CheckMarks(t.Context(), marks); err != nil {
				t.Errorf("after the permission was granted: %v", err)
			}
		})
	}
}
