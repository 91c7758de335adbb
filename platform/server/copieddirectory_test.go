package server

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/s3test"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestACopyOfTheDataDirectoryDeletesNothingOfTheOriginal(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	o := externalNATS(t)
	original := startWithStore(t, t.TempDir(), o)
	for _, topic := range []string{"events", "other"} {
		original.run(0, "topic create "+topic)
	}
	original.publish(`{"k":"kept"}`)
	e := &editing{t: t, ctx: original.ctx, url: original.URL()}
	options := e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, db.Table(t, "id INT PRIMARY KEY"))
	original.apply("cdc", "CREATE TABLE t (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ("+options+"); CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) FROM t", false)
	e.untilSlots(1)
	original.run(0, "pipeline stop cdc")
	original.stop()
	copied := t.TempDir()
	original.check(os.CopyFS(copied, os.DirFS(original.dir)))
	original, drill := startWithStore(t, original.dir, o), startWithStore(t, copied, o)

	for command, want := range map[string]string{"pipeline delete cdc": "not released", "topic delete other": "was kept"} {
		if out := drill.run(0, command); !strings.Contains(out, want) {
			t.Errorf("weir %s does not report %q: %s", command, want, out)
		}
	}
	if _, stderr, exit := weir(t, drill.URL(), "topic", "set", "events", "--max-age", "1s"); exit == 0 || !strings.Contains(stderr, "--takeover") {
		t.Errorf("reducing the retention exits with %d: %s", exit, stderr)
	}
	if stdout, _, _ := weir(t, drill.URL(), "doctor"); !strings.Contains(stdout, "is a copy") {
		t.Errorf("doctor does not report the copy:\n%s", stdout)
	}
	e.untilSlots(1)
	if out := original.run(0, "topic read events --from start --until-end"); !strings.Contains(out, "kept") {
		t.Errorf("the original's topic contains %q", out)
	}
	if out := original.run(0, "topic delete other") + original.run(0, "pipeline delete cdc"); strings.Contains(out, "warning") {
		t.Errorf("the original cannot delete its own resources: %s", out)
	}
	e.untilSlots(0)

	original.stop()
	drill.run(0, "store claim --takeover")
	if out := drill.run(0, "topic set events --max-age 1h") + drill.run(0, "topic delete events"); strings.Contains(out, "was kept") {
		t.Errorf("the takeover has no effect: %s", out)
	}
}

func TestACopyNeitherNeedsNorChangesTheCheckpointLog(t *testing.T) {
	t.Parallel()
	o := externalNATS(t)
	o.NATSSyncsAlways, o.BlobURL = true, s3test.New(t).URL(s3test.Bucket, "production")
	original := startWithStore(t, t.TempDir(), o)
	original.run(0, "topic create events")
	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, original.URL()).ApplyPipeline(original.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{
		File: "SET 'pipeline.name' = 'counts'; CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" + countView,
	}))
	original.check(err)
	eventually(t, "a checkpoint is only in the log", func() bool {
		original.publish(`{"k":"a"}`)
		p, _ := original.controller().raft.View().PipelineNamed("default", "counts")
		return p.Job.Unfolded()
	})
	node := original.controller().raft.Node
	original.stop()
	if p, _ := node.View().PipelineNamed("default", "counts"); p.Job.Unfolded() {
		t.Errorf("after the shutdown, checkpoint %d is not in the bucket", p.Job.Last.ID)
	}
	copied := t.TempDir()
	original.check(os.CopyFS(copied, os.DirFS(original.dir)))

	drill := startWithStore(t, copied, o)
	log := drill.controller().objects.tier.Log()
	if log.Append(drill.ctx, blob.LogName("probe"), nil) == nil || log.Delete(drill.ctx, []string{blob.LogName("probe")}) == nil {
		t.Error("the copy can change the checkpoint log")
	}
	drill.run(0, "store claim --takeover")
	eventually(t, "the new owner uses the log", drill.controller().objects.tier.Available)
}

func externalNATS(t *testing.T) Options {
	t.Helper()
	nats, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nats.Close)
	return Options{NATSURL: nats.URL()}
}

// copyToAnotherHost returns a copy of a data directory that cannot see the original. A clone also keeps the fingerprint.
func (a *application) copyToAnotherHost(clone bool) string {
	dir := a.t.TempDir()
	a.check(os.CopyFS(dir, os.DirFS(a.dir)))
	name := filepath.Join(dir, "origin.json")
	read := func() (record map[string]json.RawMessage) {
		data, err := os.ReadFile(name)
		a.check(errors.Join(err, json.Unmarshal(data, &record)))
		return record
	}
	record := read()
	if clone {
		a.check(dirorigin.Adopt(dir))
		record["anchor"] = read()["anchor"]
	}
	record["host"], record["path"] = []byte(`"elsewhere"`), []byte(`"/elsewhere"`)
	data, err := json.Marshal(record)
	a.check(errors.Join(err, os.WriteFile(name, data, 0o600)))
	return dir
}

func TestAMovedDataDirectoryBehavesLikeTheOriginal(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	o := externalNATS(t)
	o.NATSSyncsAlways, o.BlobURL = true, s3test.New(t).URL(s3test.Bucket, "production")
	original := startWithStore(t, t.TempDir(), o)
	original.run(0, "topic create events")
	original.publish(`{"k":"old"}`)
	e := &editing{t: t, ctx: original.ctx, url: original.URL()}
	options := e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, db.Table(t, "id INT PRIMARY KEY"))
	original.apply("cdc", "CREATE TABLE t (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ("+options+"); CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) FROM t", false)
	e.untilSlots(1)
	original.stop()

	moved := startWithStore(t, original.copyToAnotherHost(false), o)
	out := moved.run(0, "pipeline status cdc") + moved.run(0, "pipeline delete cdc") + moved.run(0, "topic delete events") + moved.run(0, "topic create events")
	if out += moved.run(0, "topic read events --from start --until-end"); regexp.MustCompile(`warning:|restored|"old"`).MatchString(out) {
		t.Errorf("the moved directory reports:\n%s", out)
	}
	e.untilSlots(0)
	eventually(t, "the checkpoint log is used", moved.controller().objects.tier.Available)
}

func TestACloneOfAnIdleClusterStopsInsteadOfTheOriginal(t *testing.T) {
	t.Parallel()
	o := externalNATS(t)
	o.BlobURL = "file://" + t.TempDir()
	production, _ := startProduction(t, o)
	production.stop()
	dir := production.copyToAnotherHost(true)
	production = startWithStore(t, production.dir, o)

	clone := startWithStore(t, dir, o)
	if out := clone.run(1, "doctor"); !strings.Contains(out, "was running when this one was started") {
		t.Errorf("doctor does not report the original:\n%s", out)
	}
	if _, _, exit := weir(t, clone.URL(), "topic", "delete", "events"); exit == 0 {
		t.Error("the clone deleted a topic")
	}
	if err := clone.controller().ownership.owner.Renew(clone.ctx); err == nil {
		t.Error("the clone claimed the store")
	}
	production.run(0, "pipeline resume counts")
	production.publish(`{"k":"c"}`)
	production.await("SELECT n FROM totals", "[[3]]")
	production.stop()
	clone.run(0, "store claim --takeover")
	clone.check(clone.controller().ownership.owner.Renew(clone.ctx))
}

func TestARestoredDataDirectoryReportsOldStreamsAndRepeatedOutput(t *testing.T) {
	t.Parallel()
	o := externalNATS(t)
	a, _ := startProduction(t, o)
	a.stop()
	backup := filepath.Join(t.TempDir(), "backup")
	a.check(os.CopyFS(backup, os.DirFS(a.dir)))
	a = startWithStore(t, a.dir, o)
	a.run(0, "topic create later")
	_, err := a.controller().nats.conn.Request("later.key", []byte("{}"), time.Minute)
	a.check(err)
	a.stop()
	a.check(errors.Join(os.RemoveAll(a.dir), os.Rename(backup, a.dir)))

	a = startWithStore(t, a.dir, o)
	for command, want := range map[string]string{"topic create later": "is not empty", "doctor": "already contains later output", "pipeline status counts": "was restored from an older copy"} {
		if stdout, stderr, _ := weir(t, a.URL(), strings.Fields(command)...); !strings.Contains(stdout+stderr, want) {
			t.Errorf("weir %s does not report %q:\n%s%s", command, want, stdout, stderr)
		}
	}
	if out := a.run(0, "topic delete events"); strings.Contains(out, "was kept") {
		t.Errorf("the restored directory does not own its streams: %s", out)
	}
}

func TestARestoredDataDirectoryDoesNotRepeatOutput(t *testing.T) {
	t.Parallel()
	o := externalNATS(t)
	a := startWithStore(t, t.TempDir(), o)
	a.run(0, "topic create events")
	a.run(0, "topic create payouts")
	const payouts = "CREATE TABLE payouts (id BIGINT) WITH ('connector' = 'topic', 'topic' = 'payouts', 'format' = 'json');"
	const query = payouts + "SELECT id FROM payouts ORDER BY id"
	a.apply("pay", payouts+"INSERT INTO payouts SELECT id FROM events", false)
	js, err := jsdomain.New(a.controller().nats.conn)
	a.check(err)
	_, err = js.CreateStream(a.ctx, jetstream.StreamConfig{Name: "external"})
	a.check(err)
	a.apply("copy", "CREATE TABLE copies (id BIGINT) WITH ('connector' = 'nats', 'url' = '"+o.NATSURL+"', 'subject' = 'external', 'format' = 'json'); INSERT INTO copies SELECT id FROM events", false)
	awaitCopies := func(want uint64) {
		js, err := jsdomain.New(a.controller().nats.conn)
		a.check(err)
		eventually(t, "the nats sink has published", func() bool {
			s, err := js.Stream(a.ctx, "external")
			return err == nil && s.CachedInfo().State.Msgs == want
		})
	}
	a.publish(`{"id":1}`)
	a.await(query, "[[1]]")
	awaitCopies(1)
	a.stop()
	backup := filepath.Join(t.TempDir(), "backup")
	a.check(os.CopyFS(backup, os.DirFS(a.dir)))
	a = startWithStore(t, a.dir, o)
	a.publish(`{"id":2}`)
	a.await(query, "[[1],[2]]")
	awaitCopies(2)
	a.stop()
	a.check(errors.Join(os.RemoveAll(a.dir), os.Rename(backup, a.dir)))

	a = startWithStore(t, a.dir, o)
	a.awaitJob("copy", catalog.JobFailed)
	awaitCopies(2)
	a.awaitJob("pay", catalog.JobFailed)
	if stdout, _, _ := weir(t, a.URL(), "pipeline", "status", "pay"); !strings.Contains(stdout, "resume pay --allow-duplicates") {
		t.Errorf("the status does not name the remedy:\n%s", stdout)
	}
	a.run(0, "pipeline resume pay")
	a.awaitJob("pay", catalog.JobFailed)
	a.await(query, "[[1],[2]]")
	a.run(0, "pipeline resume pay --allow-duplicates")
	a.publish(`{"id":3}`)
	a.await(query, "[[1],[2],[2],[3]]")
}
