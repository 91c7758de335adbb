package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/powercut"
)

var (
	powerCuts      = flag.Int("power-cuts", 10, "number of cuts in TestPowerCuts")
	powerCutExt4   = flag.Bool("power-cut-ext4", false, "run TestPowerCuts on ext4 on a loop device")
	powerCutTiered = flag.Bool("power-cut-tiered", false, "run TestPowerCuts with tiered topics")
	powerCutEarly  = flag.Bool("power-cut-interval", false, "run TestPowerCuts with --durability interval, which can lose acknowledged records")
)

// powerCutPlaces are the steps of a commit at which half of the cuts are aimed.
var powerCutPlaces = []string{
	failpoint.BlobAside, failpoint.CheckpointWritten, failpoint.CheckpointCommit, failpoint.SinkBeforePublish,
	failpoint.SinkChunkPublished, failpoint.SinkPublished, failpoint.PublishedCommit,
}

const (
	powerCutKeys = 7
	// Every longLifeEvery cuts, the server runs for longLife, in which it collects garbage and its pipelines fall asleep.
	// It first receives records that fill a block of the input stream.
	longLifeEvery = 40
	longLife      = 13 * time.Second
	blockBytes    = 8 << 20
)

// powerCutRun is a default single node with pipelines that copy the topic events and aggregate it.
type powerCutRun struct {
	*world
	t      *testing.T
	random *rand.Rand

	early      bool // the server acknowledges records before they are durable
	pipelines  []string
	nextID     int64
	required   map[int64]bool // records that must have survived, because their output was seen or they were synced
	savepoints []string
}

type powerCutEvent struct {
	K  string `json:"k"`
	ID int64  `json:"id"`
}

// newPowerCutRun prepares a server with some flags, and mounts its data directory.
func newPowerCutRun(t *testing.T, flags ...string) (*powerCutRun, powercut.Disk) {
	seed := testseed.Next(t)
	setup, err := NewSetup(built.binary, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if setup.NATSListen, setup.Args = "", flags; *powerCutEarly {
		setup.Args = append(setup.Args, "--durability", "interval")
	}
	disk := mountPowerCutDisk(t, setup, seed)
	r := &powerCutRun{world: &world{setup: setup, client: NewClient(setup.URL())}, t: t, random: rand.New(rand.NewPCG(seed, 1)), required: map[int64]bool{}}
	r.early = *powerCutEarly
	t.Cleanup(func() {
		if r.process != nil {
			r.process.Kill()
		}
		r.logOnFailure(t)
	})
	return r, disk
}

// After every power cut, each pipeline must continue by itself, and its output must match the input that survived.
func TestPowerCuts(t *testing.T) {
	places := powerCutPlaces
	if *powerCutTiered {
		places = slices.Concat(places, archivePlaces, archivePlaces)
	}
	r, disk := newPowerCutRun(t)
	r.start()
	r.deploy()
	for cut := range *powerCuts {
		if cut%longLifeEvery == longLifeEvery-1 {
			r.fillBlock()
			time.Sleep(longLife)
		}
		if *powerCutTiered && cut%4 == 1 { // only whole blocks are trimmed
			r.fillBlock()
		}
		if cut > 0 { // the first cut follows the deployment immediately
			r.feedUntilCut()
		}
		r.must(disk.Cut(r.process.Kill))
		if r.random.IntN(2) == 0 {
			r.start(fmt.Sprintf("%s=%s:%d:kill", failpoint.EnvVar, places[r.random.IntN(len(places))], 8+r.random.IntN(30)))
			continue
		}
		r.start()
		r.verify()
		if r.random.IntN(4) == 0 {
			r.savepoints = append(r.savepoints, r.savepointID(t, "create", "totals"))
		}
	}
	r.must(disk.Cut(r.process.Kill))
	r.start()
	survived := r.verify()
	for i, id := range r.savepoints { // an export reads and verifies every object
		r.mustWeir(t, "", "savepoint", "export", id, filepath.Join(r.setup.Dir, fmt.Sprint(i, ".tar")))
	}
	t.Logf("%d cuts; %d of %d records and %d savepoints survived", *powerCuts, survived, r.nextID, len(r.savepoints))
}

func mountPowerCutDisk(t *testing.T, setup Setup, seed uint64) (disk powercut.Disk) {
	err := os.Mkdir(setup.DataDir(), 0o755)
	if err == nil && *powerCutExt4 {
		disk, err = powercut.MountExt4(setup.DataDir(), filepath.Join(setup.Dir, "disk.img"))
	} else if err == nil {
		disk, err = powercut.MountStrict(setup.DataDir(), seed)
	}
	if err != nil && os.Geteuid() != 0 {
		t.Skipf("mounting a file system requires root: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.Unmount(); err != nil {
			t.Error(err)
		}
	})
	return disk
}

func (r *powerCutRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *powerCutRun) start(env ...string) {
	r.t.Helper()
	var err error
	if r.process, err = r.setup.Start(r.t.Context(), env...); len(env) == 0 || !errors.Is(err, ErrDied) || !r.process.Killed() {
		r.must(err)
	}
}

// deploy creates a topic of each kind of publication: frames, frames with a ledger, and atomic batches.
func (r *powerCutRun) deploy() {
	for _, topic := range []string{"events", "copies", "limited --max-age 24h", "plain --layout records"} {
		if *powerCutTiered {
			topic += " --local-age 1ms"
		}
		r.mustWeir(r.t, "", append([]string{"topic", "create", "--partitions", "2"}, strings.Fields(topic)...)...)
	}
	var tables, backend string
	if r.random.IntN(2) == 0 {
		backend = "SET 'state.backend.type' = 'disk'; "
	}
	for _, name := range []string{"events", "copies", "limited", "plain"} {
		tables += fmt.Sprintf("CREATE TABLE %s (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');", name)
	}
	for _, p := range [][2]string{
		{"copy", "INSERT INTO copies SELECT * FROM events; INSERT INTO plain SELECT * FROM events;"},
		{"chain", "INSERT INTO limited SELECT * FROM copies;"},
		{"totals", "SET 'parallelism.default' = '2'; " + backend + "CREATE MATERIALIZED VIEW totals AS SELECT k, COUNT(*) AS n, SUM(id) AS total FROM events GROUP BY k;"},
	} {
		r.apply(r.t, "SET 'pipeline.name' = '%s'; %s %s", p[0], tables, p[1])
		r.pipelines = append(r.pipelines, p[0])
	}
}

// publish sends a batch once. Its records must survive if it succeeds.
func (r *powerCutRun) publish(ctx context.Context) error {
	return r.publishPadded(ctx, 1+r.random.IntN(6), 0)
}

func (r *powerCutRun) fillBlock() {
	const records = 16
	for range records {
		_ = r.publishPadded(within(r.t, patience), 1, blockBytes/records) // the server can reach its failpoint
	}
}

func (r *powerCutRun) publishPadded(ctx context.Context, records, padBytes int) error {
	pad := make([]byte, padBytes)
	for i := range pad {
		pad[i] = byte('a' + r.random.IntN(26)) // not compressible
	}
	request, first := &weirv1.PublishRequest{Topic: "events"}, r.nextID
	for range records {
		key := fmt.Sprint("k", r.random.IntN(powerCutKeys))
		request.Records = append(request.Records, &weirv1.Record{Key: []byte(key), Value: fmt.Appendf(nil, `{"k":%q,"id":%d,"pad":"%s"}`, key, r.nextID, pad)})
		r.nextID++
	}
	_, err := r.client.Topics.Publish(ctx, connect.NewRequest(request))
	for id := first; id < r.nextID && err == nil && !r.early; id++ {
		r.required[id] = true
	}
	return err
}

// feedUntilCut publishes for a random time, or until the server reaches its failpoint. It then notes the visible output.
func (r *powerCutRun) feedUntilCut() {
	ctx := within(r.t, patience)
	for end := time.Now().Add(time.Duration(r.random.IntN(1200)) * time.Millisecond); time.Now().Before(end); {
		if r.publish(ctx) != nil {
			return
		}
		time.Sleep(time.Duration(r.random.IntN(15)) * time.Millisecond)
	}
	visible, _ := r.read(ctx, "copies") // the server can reach its failpoint at any time
	for _, e := range visible {
		r.required[e.ID] = true
	}
	_ = r.publish(ctx)
}

func (r *powerCutRun) read(ctx context.Context, topic string) (events []powerCutEvent, _ error) {
	stream, err := r.client.Topics.Read(ctx, connect.NewRequest(&weirv1.ReadRequest{Topic: topic, From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	for stream.Receive() {
		for _, record := range stream.Msg().Records {
			var e powerCutEvent
			r.must(json.Unmarshal(record.Value, &e))
			events = append(events, e)
		}
	}
	slices.SortFunc(events, func(a, b powerCutEvent) int { return int(a.ID - b.ID) })
	return events, stream.Err()
}

// survivors returns the records of the topic events, and their totals by key. It fails if a required record is missing.
func (r *powerCutRun) survivors(ctx context.Context) ([]powerCutEvent, []string) {
	input, err := r.read(ctx, "events")
	r.must(err)
	counts, sums, missing := map[string]int64{}, map[string]int64{}, maps.Clone(r.required)
	for _, e := range input {
		counts[e.K]++
		sums[e.K] += e.ID
		delete(missing, e.ID)
		r.required[e.ID] = true
	}
	if len(missing) > 0 {
		r.t.Fatalf("the input has lost records that were committed: %v", slices.Sorted(maps.Keys(missing)))
	}
	var want []string
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		want = append(want, fmt.Sprintf("[%q,%d,%d]", key, counts[key], sums[key]))
	}
	return input, want
}

// verify compares all output with the topic events, and returns the number of its records.
func (r *powerCutRun) verify() int {
	t, ctx := r.t, within(r.t, patience)
	r.must(r.publish(ctx))
	input, want := r.survivors(ctx)
	r.awaitCopies(ctx, input, "copies", "plain", "limited")
	r.await(ctx, fmt.Sprint("the view to be ", want), func() bool { return slices.Equal(r.ask(t, "SELECT * FROM totals"), want) })
	return len(input)
}

// awaitCopies waits until each topic contains exactly the input.
func (r *powerCutRun) awaitCopies(ctx context.Context, input []powerCutEvent, topics ...string) {
	for _, topic := range topics {
		r.await(ctx, "topic "+topic, func() bool {
			output, err := r.read(ctx, topic)
			r.must(err)
			if len(output) >= len(input) && !slices.Equal(output, input) {
				r.t.Fatalf("topic %s has %d records that differ from the %d input records", topic, len(output), len(input))
			}
			return len(output) == len(input)
		})
	}
}

// await polls until done, and fails as soon as a pipeline has failed.
func (r *powerCutRun) await(ctx context.Context, what string, done func() bool) {
	for !done() {
		for _, name := range r.pipelines {
			status, err := r.client.Status(ctx, name)
			if err != nil {
				r.t.Fatalf("waiting for %s: %v", what, err)
			}
			if status.Pipeline.State == "failed" {
				r.t.Fatalf("pipeline %s failed: %s", name, status.Pipeline.Error)
			}
		}
		time.Sleep(pollEvery)
	}
}
