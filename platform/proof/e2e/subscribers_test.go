package e2e

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/testseed"
)

var subscriberCount = flag.Int("subscribers", 20, "number of subscribers in TestSubscribersAndReadersFollowAView")

// folder applies the changes of a view, and resumes from its cursor whenever the stream fails.
type folder struct {
	request *weirv1.SubscribeViewRequest

	mu         sync.Mutex // guards what follows
	rows       map[string]int
	consistent bool
}

func (f *folder) run(ctx context.Context, t *testing.T, c *Client) {
	for backoff.Sleep(ctx, 100*time.Millisecond+rand.N(400*time.Millisecond)) {
		stream, err := c.Queries.SubscribeView(ctx, connect.NewRequest(f.request))
		if err != nil {
			continue
		}
		for stream.Receive() {
			f.apply(t, stream.Msg())
		}
		_ = stream.Close() // the stream has failed already
	}
}

func (f *folder) apply(t *testing.T, m *weirv1.SubscribeViewResponse) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if m.GetSnapshot() != nil {
		f.rows = map[string]int{}
	}
	for i, row := range m.GetRows() {
		switch f.rows[row] += []int{1, -1, 1, -1}[m.GetKinds()[i]]; f.rows[row] {
		case 0:
			delete(f.rows, row)
		case 1:
		default:
			t.Errorf("a subscriber of %s has %s %d times", f.request.GetView(), row, f.rows[row])
		}
	}
	f.request.Cursor, f.consistent = m.GetCursor(), m.GetConsistent()
}

func (f *folder) await(t *testing.T, want []string) {
	t.Helper()
	slices.Sort(want)
	for deadline := time.Now().Add(3 * patience); ; time.Sleep(pollEvery) {
		f.mu.Lock()
		got, consistent := slices.Sorted(maps.Keys(f.rows)), f.consistent
		f.mu.Unlock()
		if consistent && slices.Equal(got, want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("a subscriber of %s %q has\n%v, want\n%v", f.request.GetView(), f.request.GetKeys(), got, want)
		}
	}
}

// Subscribers, and a pipeline that reads the view on a worker, agree with a model through kills, a rescale and a backfill.
// A city has a row only while its count is odd, so keys disappear while the readers are disconnected.
func TestSubscribersAndReadersFollowAView(t *testing.T) {
	testseed.SkipUnlessFull(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	setup, err := NewSetup(built.binary, t.TempDir())
	must(err)
	setup.Args = []string{"--role", "controller,gateway", "--auth", "on", "--nats-max-bytes", "1GiB"}
	w := &world{setup: setup}
	w.process, err = setup.Start(t.Context())
	must(err)
	t.Cleanup(func() {
		w.process.Kill()
		w.logOnFailure(t)
	})
	admin := firstToken(t, setup)
	w.client = NewClientWith(setup.URL(), admin)
	member := worker(t, setup, "only", setup.as(t, admin, "", "token", "create", "--role", "worker"), "--slots", "8")
	must(member.Start(t.Context()))

	const settings = "SET 'pipeline.name' = '%s'; SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '50 ms';"
	const upstream = settings + `CREATE TABLE sales (city STRING, amount BIGINT) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
		CREATE MATERIALIZED VIEW revenue AS SELECT city, %d * SUM(amount) AS total FROM sales GROUP BY city HAVING MOD(COUNT(*), 2) = 1;`
	w.topic(t, "sales", 4)
	w.apply(t, upstream, "sales", 1)
	w.apply(t, settings+`CREATE TABLE revenue (city STRING, total BIGINT, PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'view', 'view' = 'revenue');
		CREATE MATERIALIZED VIEW overall AS SELECT COUNT(*) AS cities, SUM(total) AS total FROM revenue;`, "reader")

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	subscribe := func(view string, keys ...string) *folder {
		f := &folder{request: &weirv1.SubscribeViewRequest{Namespace: Namespace, View: view, Keys: keys}}
		running.Go(func() { f.run(ctx, t, w.client) })
		return f
	}
	const cities = 100
	overall, folders := subscribe("overall"), []*folder(nil)
	for i := range *subscriberCount {
		if i%2 == 0 {
			folders = append(folders, subscribe("revenue"))
		} else {
			folders = append(folders, subscribe("revenue", fmt.Sprint("city ", i%cities)))
		}
	}

	r, factor := rand.New(rand.NewPCG(1, 2)), 1
	counts, sums := map[string]int{}, map[string]int{}
	publish := func() {
		for range 5 {
			var records []*weirv1.Record
			for range 30 {
				city, amount := fmt.Sprint("city ", r.IntN(cities)), r.IntN(1000)
				counts[city]++
				sums[city] += amount
				records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"city":%q,"amount":%d}`, city, amount)})
			}
			w.publish(t, "sales", records)
			time.Sleep(30 * time.Millisecond)
		}
	}
	check := func(downstream bool) {
		t.Helper()
		var rows []string
		total := 0
		for city, sum := range sums {
			if counts[city]%2 == 1 {
				rows, total = append(rows, fmt.Sprintf(`{"city":%q,"total":%d}`, city, factor*sum)), total+factor*sum
			}
		}
		for _, f := range folders {
			keys := f.request.GetKeys()
			f.await(t, slices.DeleteFunc(slices.Clone(rows), func(row string) bool { return len(keys) > 0 && !strings.Contains(row, `"`+keys[0]+`"`) }))
		}
		if downstream {
			overall.await(t, []string{fmt.Sprintf(`{"cities":%d,"total":%d}`, len(rows), total)})
		}
	}
	killController := func() {
		w.process.Kill()
		w.process, err = setup.Start(t.Context())
		must(err)
	}

	publish()
	check(true)
	publish()
	killController()
	publish()
	must(w.client.Rescale(t.Context(), "sales", 3))
	publish()
	check(true)
	publish()
	member.Kill()
	must(member.Start(t.Context()))
	check(true)

	// The stopped reader's cursor does not survive the backfill, so it has to find the changes in a new snapshot.
	must(w.client.Stop(t.Context(), "reader"))
	w.state(t, "reader", "stopped")
	factor = -1
	_, err = w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: fmt.Sprintf(upstream, "sales", factor), Backfill: true}))
	must(err)
	publish()
	check(false)
	must(w.client.Resume(t.Context(), "reader"))
	publish()
	killController()
	check(true)
}
