package server

import (
	"crypto/rand"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob/s3test"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func TestDiagnosticsAnswerWhileTheBucketHangs(t *testing.T) {
	t.Parallel()
	bucket := s3test.New(t)
	a := startWithStore(t, t.TempDir(), Options{BlobURL: bucket.URL(s3test.Bucket, "x"), CacheBytes: -1})
	a.run(0, "topic create events")
	a.apply("counts", countView, false)
	bucket.Inject(func(s3test.Request) s3test.Fault { return s3test.Silent })
	defer bucket.Inject(nil)
	var commands sync.WaitGroup
	for command, want := range map[string]string{"pipeline status counts": "run weir doctor", "why counts": "", "pipeline list": "counts", "doctor": "test write"} {
		commands.Go(func() {
			if stdout, stderr, _ := weir(t, a.URL(), strings.Fields(command)...); stdout == "" || !strings.Contains(stdout+stderr, want) {
				t.Errorf("weir %s does not report %q:\n%s%s", command, want, stdout, stderr)
			}
		})
	}
	commands.Wait()
}

func TestAFullExternalNATSServerIsReported(t *testing.T) {
	t.Parallel()
	nats, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", MaxStoreBytes: 2 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nats.Close)
	a := startWithStore(t, t.TempDir(), Options{NATSURL: nats.URL()})
	a.run(0, "topic create events")
	a.apply("counts", countView, false)
	a.run(0, "doctor")
	eventually(t, "NATS is full", func() bool {
		var text strings.Builder
		for range 4000 {
			text.WriteString(rand.Text())
		}
		return !strings.HasPrefix(a.exchange("POST /v1/topics/events/batch", `{"value":{"k":"`+text.String()+`"}}`), "200")
	})
	if out := a.run(0, "pipeline status counts"); !strings.Contains(out, "no storage space left") {
		t.Errorf("the status does not report it:\n%s", out)
	}
	// This cluster has not seen a rejected write.
	if out := startWithStore(t, t.TempDir(), Options{NATSURL: nats.URL()}).run(1, "doctor"); !strings.Contains(out, "no storage space left") {
		t.Errorf("doctor does not report it:\n%s", out)
	}
}

func TestDoctorReportsTheProblemsOfOtherProcesses(t *testing.T) {
	t.Parallel()
	controller := startWithStore(t, t.TempDir(), Options{Roles: []Role{RoleController}})
	worker := startWithStore(t, t.TempDir(), Options{Roles: []Role{RoleWorker}, Join: []string{controller.URL()}, WorkerID: "w1"})
	if out := controller.run(0, "doctor"); !strings.Contains(out, "1 other processes report no problems") {
		t.Errorf("the worker was not asked:\n%s", out)
	}
	os.RemoveAll(worker.dir)
	if out := controller.run(1, "doctor"); !strings.Contains(out, "worker w1: disk:") {
		t.Errorf("the worker's disk is not reported:\n%s", out)
	}
	found, _ := controller.controller().raft.checkCatchUp(controller.controller().raft.View().Revision + 1000).Do(t.Context())
	if len(found) != 1 || found[0].Severity != rpc.Error {
		t.Errorf("a controller that does not reach the leader's revision reports %v", found)
	}
}

func TestASmallMaxPayloadWorksAndIsReported(t *testing.T) {
	t.Parallel()
	nats := natstest.Listening(t, &server.Options{MaxPayload: 64 << 10})
	a := startWithStore(t, t.TempDir(), Options{NATSURL: nats.ClientURL()})
	a.run(0, "topic create events --partitions 1")
	a.apply("counts", countView, false)
	var records []string
	for range 5000 {
		records = append(records, `{"k":"`+rand.Text()+`"}`)
	}
	a.publish(records...)
	a.await("SELECT n FROM totals", "[[5000]]")
	if out := a.run(0, "doctor"); !strings.Contains(out, "max_payload is only 65536") {
		t.Errorf("doctor does not report the limit:\n%s", out)
	}
}
