package e2e

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
)

var (
	tieredMB      = flag.Int("tiered-mb", 60, "size of the input of the tests of tiered topics, in MB")
	tieredLocalMB = flag.Int("tiered-local-mb", 17, "their local retention, in MB")
	tieredKills   = flag.Int("tiered-kills", 2, "their number of kills during the backfill")
)

var archivePlaces = []string{failpoint.ArchiveWritten, failpoint.ArchiveCommitted, failpoint.ArchiveAnnounced}

const tieredRecordBytes = 193

// tieredRun publishes orders with consecutive IDs, so that a formula gives each expected result.
type tieredRun struct {
	testing.TB
	setup   Setup
	process *Process
}

func newTieredRun(t testing.TB, args ...string) *tieredRun {
	setup, err := NewSetup(built.binary, t.TempDir())
	r := &tieredRun{TB: t, setup: setup}
	r.must(err)
	r.setup.Args = args
	r.restart()
	t.Cleanup(func() {
		if r.process.Kill(); t.Failed() {
			log, _ := os.ReadFile(setup.LogPath())
			t.Logf("%s", log[max(len(log)-6000, 0):])
		}
	})
	return r
}

func (r *tieredRun) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *tieredRun) restart(env ...string) {
	if r.process != nil {
		r.process.Kill()
	}
	p, err := r.setup.Start(r.Context(), env...)
	if r.process = p; len(env) == 0 || !errors.Is(err, ErrDied) {
		r.must(err)
	}
}

func (r *tieredRun) weir(args ...string) string {
	r.Helper()
	out, err := r.setup.Weir(r.Context(), nil, args...)
	r.must(err)
	return out
}

func (r *tieredRun) publish(topic string, from, to int) {
	r.Helper()
	in, out := io.Pipe()
	defer func() { _ = in.Close() }()
	go func() {
		w, rng := bufio.NewWriterSize(out, 1<<20), rand.New(rand.NewPCG(1, 1))
		for id := from; id < to; id++ {
			_, _ = fmt.Fprintf(w, `{"id":%d,"customer":%d,"session":"%016x%016x","status":"confirmed","channel":"mobile","url":"https://shop.example.com/catalog/products/%d?ref=newsletter"}`+"\n",
				id, rng.IntN(1e6), rng.Uint64(), rng.Uint64(), rng.IntN(1e9))
		}
		out.CloseWithError(w.Flush())
	}()
	_, err := r.setup.Weir(r.Context(), in, "topic", "publish", topic)
	r.must(err)
}

// apply deploys a view with the number of orders and the sum of their IDs times a factor.
func (r *tieredRun) apply(name, topic string, factor int, args ...string) {
	r.Helper()
	path := filepath.Join(r.setup.Dir, name+".sql")
	r.must(os.WriteFile(path, fmt.Appendf(nil, `CREATE TABLE input (id BIGINT) WITH ('connector' = 'topic', 'topic' = '%s', 'format' = 'json');
		CREATE MATERIALIZED VIEW %s AS SELECT COUNT(*) AS n, SUM(id * %d) AS total FROM input;`, topic, name, factor), 0o600))
	r.weir(append([]string{"pipeline", "apply", path}, args...)...)
}

func (r *tieredRun) await(query string, orders, factor int) {
	r.Helper()
	want := fmt.Sprintf("\n%d,%d\n", orders, orders*(orders-1)/2*factor)
	for deadline := time.Now().Add(2*time.Minute + time.Duration(*tieredMB)*time.Second/10); ; time.Sleep(200 * time.Millisecond) {
		got, err := r.setup.Weir(r.Context(), nil, "sql", "-o", "csv", "-e", query)
		if strings.HasSuffix(got, want) {
			return
		}
		if time.Now().After(deadline) {
			r.Fatalf("%s: got %q, expected %q: %v", query, got, want, err)
		}
	}
}

func TestTieredBackfillIsCorrectThroughKills(t *testing.T) {
	r, orders := newTieredRun(t), *tieredMB*1e6/tieredRecordBytes
	r.weir("topic", "create", "orders", "--partitions", "4", "--local-bytes", fmt.Sprint(*tieredLocalMB*1e6))
	r.apply("totals", "orders", 1)
	r.publish("orders", 0, orders)
	for _, place := range archivePlaces {
		r.weir("topic", "set", "orders", "--local-age", "0")
		r.publish("orders", orders, orders+100)
		orders += 100
		r.restart(failpoint.EnvVar + "=" + place + ":1:kill")
		_, _ = r.setup.Weir(t.Context(), nil, "topic", "set", "orders", "--local-age", "1ms") // the kill can precede the response
		select {
		case <-r.process.Ended():
		case <-time.After(patience):
			t.Fatalf("the server did not reach %s", place)
		}
		r.restart()
	}
	r.await("SELECT * FROM totals", orders, 1)
	r.apply("totals", "orders", 2, "--backfill", "--no-wait")
	for range *tieredKills {
		time.Sleep(time.Duration(*tieredMB) * 3 * time.Millisecond / time.Duration(*tieredKills))
		r.restart()
	}
	r.await("SELECT * FROM totals", orders, 2)
	r.await("SELECT COUNT(*), SUM(id * 2) FROM orders", orders, 2)
	info, err := NewClient(r.setup.URL()).Topic(t.Context(), "orders")
	if r.must(err); info.GetBytes() > uint64(*tieredLocalMB*1e6) || info.GetArchivedBytes() == 0 || info.GetFirstSequence() != 1 {
		t.Errorf("the topic is not tiered: %v", info)
	}
	t.Logf("%d orders; %d bytes in the object store", orders, info.GetArchivedBytes())
}

func TestTieredAndPlainTopicsAreRestoredFromABackup(t *testing.T) {
	store := []string{"--blob", "file://" + t.TempDir()}
	r, topics := newTieredRun(t, store...), map[string][]string{"plain": nil, "sharded": {"--streams", "2", "--layout", "records"}, "tiered": {"--local-age", "1ms"}}
	for topic, args := range topics {
		r.weir(append([]string{"topic", "create", topic}, args...)...)
		r.apply(topic+"_totals", topic, 1)
		r.publish(topic, 0, 3000)
		r.await("SELECT * FROM "+topic+"_totals", 3000, 1)
	}
	whole, definitions := filepath.Join(r.setup.Dir, "whole"), filepath.Join(r.setup.Dir, "definitions")
	r.weir("topic", "create", "empty")
	r.weir("backup", "create", whole, "--records")
	r.weir("backup", "create", definitions)

	restored := newTieredRun(t)
	restored.weir("backup", "restore", whole, "--dry-run")
	restored.weir("backup", "restore", whole)
	restored.weir("backup", "restore", whole)
	for topic := range topics {
		restored.weir("pipeline", "resume", topic+"_totals")
		restored.publish(topic, 3000, 4000)
		restored.await("SELECT * FROM "+topic+"_totals", 4000, 1)
		restored.await("SELECT COUNT(*), SUM(id) FROM "+topic, 4000, 1)
	}

	// The history in the object store is newer than either backup.
	r.publish("tiered", 3000, 3500)
	for info, err := NewClient(r.setup.URL()).Topic(t.Context(), "tiered"); info.GetArchivedMessages() < info.GetMessages() || err != nil; time.Sleep(50 * time.Millisecond) {
		r.must(err)
		info, err = NewClient(r.setup.URL()).Topic(t.Context(), "tiered")
	}
	r.process.Kill()
	for _, backup := range []string{whole, definitions} {
		recovered := newTieredRun(t, store...)
		recovered.weir("store", "claim", "--takeover")
		recovered.weir("backup", "restore", backup)
		if n := strings.Count(recovered.weir("topic", "read", "tiered", "--from", "start", "--until-end"), "\n"); n != 3500 {
			t.Errorf("%d records were recovered with %s", n, filepath.Base(backup))
		}
		recovered.process.Kill()
	}
}

// BenchmarkTieredBackfill reports the median time of backfills over the same records in NATS and in the object store.
func BenchmarkTieredBackfill(b *testing.B) {
	r, orders, seconds := newTieredRun(b, strings.Fields(os.Getenv("WEIR_BENCH_SERVER_ARGS"))...), *tieredMB*1e6/tieredRecordBytes, map[string][]float64{}
	topics := []string{"nats", "tiered"}
	r.weir("topic", "create", "nats")
	r.weir("topic", "create", "tiered", "--local-bytes", fmt.Sprint(*tieredLocalMB*1e6))
	for _, topic := range topics {
		began := time.Now()
		r.publish(topic, 0, orders)
		seconds[topic+"-publish-s"] = []float64{time.Since(began).Seconds()}
		r.apply(topic+"_totals", topic, 1)
		r.await("SELECT * FROM "+topic+"_totals", orders, 1)
	}
	for factor := 2; b.Loop(); factor++ {
		for _, topic := range topics {
			began := time.Now()
			r.apply(topic+"_totals", topic, factor, "--backfill")
			for client := NewClient(r.setup.URL()); ; time.Sleep(100 * time.Millisecond) { // cheaper than await
				if _, err := client.Status(b.Context(), topic+"_totals-next"); err != nil {
					break
				}
			}
			r.await("SELECT * FROM "+topic+"_totals", orders, factor)
			seconds[topic+"-s"] = append(seconds[topic+"-s"], time.Since(began).Seconds())
		}
	}
	b.Log(seconds)
	for name, all := range seconds {
		b.ReportMetric(slices.Sorted(slices.Values(all))[len(all)/2], name)
	}
}
