package server

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/topics/embednats"
)

const countView = "CREATE MATERIALIZED VIEW totals AS SELECT COUNT(*) AS n FROM events;"

// startWithStore starts a server whose object store is outside its data directory. Close it with stop.
func startWithStore(t *testing.T, dir string, o Options) *application {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	a := &application{t: t, ctx: ctx, dir: dir}
	o.DataDir, o.Listen = dir, "127.0.0.1:0"
	var err error
	a.process, err = launch(ctx, o)
	a.check(err)
	t.Cleanup(func() {
		cancel()
		a.stop()
	})
	return a
}

func (a *application) stop() {
	if a.process != nil {
		a.check(a.Close())
		a.process = nil
	}
}

// run returns the output of a command that must exit with the given code.
func (a *application) run(wantExit int, command string) string {
	a.t.Helper()
	stdout, stderr, exit := weir(a.t, a.URL(), strings.Fields(command)...)
	if exit != wantExit {
		a.t.Fatalf("weir %s: exit code %d, want %d\n%s%s", command, exit, wantExit, stdout, stderr)
	}
	return stdout + stderr
}

// collectGarbage runs the collector for long enough to delete everything that it ever would.
func (a *application) collectGarbage() {
	now := time.Now()
	left := leftovers{gc: a.controller().gc, clock: func() time.Time { return now }}
	for range 4 {
		left.sweep(a.ctx, a.controller().raft.View())
		now = now.Add(leftoverEvery)
	}
}

func (a *application) objectsOf(uid string) (names []string) {
	for info, err := range a.controller().objects.store.List(a.ctx, "") {
		a.check(err)
		if strings.Contains(info.Name, uid+"/") {
			names = append(names, info.Name)
		}
	}
	return names
}

// startProduction returns a server with a stopped pipeline, its savepoint and their UID.
func startProduction(t *testing.T, o Options) (*application, string) {
	a := startWithStore(t, t.TempDir(), o)
	a.run(0, "topic create events")
	a.apply("counts", countView, false)
	a.publish(`{"k":"a"}`, `{"k":"b"}`)
	a.await("SELECT n FROM totals", "[[2]]")
	a.run(0, "savepoint create counts")
	a.run(0, "pipeline stop counts")
	p, _ := a.controller().raft.View().PipelineNamed("default", "counts")
	return a, p.UID
}

func TestASecondClusterRunsNothingUntilItTakesOver(t *testing.T) {
	t.Parallel()
	o := Options{BlobURL: "file://" + t.TempDir()}
	production, uid := startProduction(t, o)
	production.stop()
	drill := startWithStore(t, t.TempDir(), o)
	before := drill.objectsOf(uid)
	drill.run(0, "topic create events")
	drill.apply("counts", countView, false)
	eventually(t, "the status names the cause", func() bool { return strings.Contains(drill.run(0, "pipeline status counts"), "--takeover") })
	if out := drill.run(1, "doctor"); !strings.Contains(out, "belongs to cluster") {
		t.Errorf("doctor does not report the foreign claim:\n%s", out)
	}
	if _, _, exit := weir(t, drill.URL(), "store", "clean", "--yes"); exit == 0 {
		t.Error("a foreign store was cleaned")
	}
	drill.collectGarbage()
	if p, _ := drill.controller().raft.View().PipelineNamed("default", "counts"); p.Job.Attempt != 0 {
		t.Errorf("the pipeline has run: %+v", p.Job)
	}

	drill.run(0, "store claim --takeover")
	drill.publish(`{"k":"c"}`)
	drill.await("SELECT n FROM totals", "[[1]]")
	drill.collectGarbage()
	if out := drill.run(0, "store clean"); !strings.Contains(out, "savepoints/"+uid) {
		t.Errorf("the unknown objects are not listed:\n%s", out)
	}
	if after := drill.objectsOf(uid); len(before) == 0 || !slices.Equal(before, after) {
		t.Fatalf("production had %v, and now has %v", before, after)
	}
	drill.run(0, "store clean --yes")
	if left := drill.objectsOf(uid); len(left) > 0 {
		t.Errorf("left after cleaning: %v", left)
	}
	drill.await("SELECT n FROM totals", "[[1]]")
}

// Versions before 0.4 write no claim.
func TestAClusterThatClaimsASharedStoreDeletesOnlyItsOwnObjects(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	o := Options{BlobURL: "file://" + store}
	production, uid := startProduction(t, o)
	production.stop()
	os.RemoveAll(filepath.Join(store, "owner"))
	drill, own := startProduction(t, o)
	before := drill.objectsOf(uid)
	drill.run(0, "pipeline delete counts")
	for sp := range drill.controller().raft.View().Savepoints() {
		drill.run(0, "savepoint delete "+sp.ID)
	}
	drill.stop() // the record of the deletion must survive a restart
	drill = startWithStore(t, drill.dir, o)
	drill.collectGarbage()
	if after := drill.objectsOf(uid); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("production had %v, and now has %v", before, after)
	}
	if left := slices.Concat(drill.objectsOf(own), slices.Collect(drill.controller().raft.View().Deleted())); len(left) > 0 {
		t.Errorf("the second cluster left %v", left)
	}
	if out := drill.run(0, "doctor"); !strings.Contains(out, uid) {
		t.Errorf("doctor does not report the unknown objects:\n%s", out)
	}
	production = startWithStore(t, production.dir, o)
	if out := production.run(1, "doctor"); !strings.Contains(out, "belongs to cluster") {
		t.Errorf("doctor does not report the foreign claim:\n%s", out)
	}
}

func TestAnOldCopyOfTheDataDirectoryIsFenced(t *testing.T) {
	t.Parallel()
	o := Options{BlobURL: "file://" + t.TempDir()}
	production, uid := startProduction(t, o)
	production.run(0, "pipeline resume counts")
	production.stop()
	copied := filepath.Join(t.TempDir(), "copy")
	production.check(os.CopyFS(copied, os.DirFS(production.dir)))
	production = startWithStore(t, production.dir, o)
	production.publish(`{"k":"c"}`)
	production.await("SELECT n FROM totals", "[[3]]")
	production.controller().ownership.renewClaim(production.ctx, time.Minute)

	old := startWithStore(t, copied, o)
	eventually(t, "the status names the cause", func() bool { return strings.Contains(old.run(0, "pipeline status counts"), "another copy") })
	old.run(0, "pipeline stop counts")
	if _, _, exit := weir(t, old.URL(), "topic", "delete", "events"); exit == 0 {
		t.Error("the copy deleted a stream")
	}
	old.run(0, "pipeline delete counts")
	old.collectGarbage()
	if len(old.objectsOf(uid)) == 0 {
		t.Error("the copy deleted production's checkpoints")
	}
	production.publish(`{"k":"d"}`)
	production.await("SELECT n FROM totals", "[[4]]")

	old.run(0, "store claim --takeover")
	production.publish(`{"k":"e"}`)
	eventually(t, "the previous owner stops its pipeline", func() bool {
		production.controller().ownership.renewClaim(production.ctx, time.Minute)
		p, _ := production.controller().raft.View().Pipeline(uid)
		return production.controller().ownership.foreignStore() != nil && !p.Job.RunsAny()
	})
}

func TestASecondClusterKeepsTheStreamsOfTheFirst(t *testing.T) {
	t.Parallel()
	nats, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nats.Close)
	o := Options{NATSURL: nats.URL()}
	production, drill := startWithStore(t, t.TempDir(), o), startWithStore(t, t.TempDir(), o)
	production.run(0, "topic create events")
	production.publish(`{"k":"kept"}`)
	drill.run(0, "topic create events") // the same name and incarnation, so the stream is attached
	if out := drill.run(0, "topic delete events"); !strings.Contains(out, "was kept") {
		t.Errorf("no warning about the stream: %s", out)
	}
	if out := production.run(0, "topic read events --from start --until-end"); !strings.Contains(out, "kept") {
		t.Errorf("production's topic contains %q", out)
	}
	production.run(0, "topic delete events")
	production.run(0, "topic create events") // fails if the old stream still exists
}
