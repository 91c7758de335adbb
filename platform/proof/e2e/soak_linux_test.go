package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

var soakFor = flag.Duration("soak", 0, "duration of TestThreeServersSoak; 0 skips it")

const (
	soakKeys = 50
	// soakRecovery is how long a request or a result can take after a fault.
	soakRecovery = 100 * time.Second
	// soakGrowthFrom is the duration from which caches have filled early enough to compare the usage.
	soakGrowthFrom = 15 * time.Minute
)

var soakPipelines = []string{
	`SET 'pipeline.name' = 'totals';
CREATE TABLE events (k INT, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT k, COUNT(*) AS n, SUM(id) AS total FROM events GROUP BY k;`,
	`SET 'pipeline.name' = 'buckets';
CREATE MATERIALIZED VIEW buckets AS SELECT MOD(k, 5) AS bucket, SUM(n) AS n, SUM(total) AS total FROM totals GROUP BY MOD(k, 5);`,
	`SET 'pipeline.name' = 'overall';
CREATE MATERIALIZED VIEW overall AS SELECT SUM(n) AS n, SUM(total) AS total FROM buckets;`,
	`SET 'pipeline.name' = 'revenue';
CREATE TABLE paid (amount BIGINT) WITH ('connector' = 'topic', 'topic' = 'paid', 'format' = 'json');
CREATE MATERIALIZED VIEW revenue AS SELECT COUNT(*) AS n, SUM(amount) AS total FROM paid;`,
	"pipeline: payments\nmodule: payments\nfunctions:\n  egress:\n    - {id: test/paid, topic: paid}\n",
}

// soakRun writes the numbers from 1 to events to a tiered topic, and starts a workflow for each number from 1 to payments.
type soakRun struct {
	*acknowledgedRun
	cluster          *Cluster
	random           *rand.Rand
	events, payments int64
	usage            map[string][]float64 // of the first server, after each fault
	fileKinds        []map[string]int     // likewise
}

// The first server is only paused, so that a leak accumulates in it. The others are also killed.
func TestThreeServersSoak(t *testing.T) {
	if *soakFor == 0 {
		t.Skip("only with -soak: go tool task chaos:soak")
	}
	r := &soakRun{acknowledgedRun: &acknowledgedRun{T: t}, random: rand.New(rand.NewPCG(testseed.Next(t), 0)), usage: map[string][]float64{}}
	r.cluster = r.openThreeServers()
	r.deploySoak()
	faults := 0
	for end := time.Now().Add(*soakFor); time.Now().Before(end); faults++ {
		stop := r.startLoad()
		fault := r.injectFault()
		r.must(stop())
		r.compare(fault)
		r.measure()
	}
	t.Logf("%d faults, %d records and %d workflows", faults, r.events, r.payments)
	r.logFileGrowth()
	for name, values := range r.usage {
		third := len(values) / 3
		if third == 0 {
			continue
		}
		early, late := slices.Max(values[:third]), slices.Min(values[2*third:])
		if t.Logf("%s: at most %.0f in the first third, and at least %.0f in the last", name, early, late); *soakFor >= soakGrowthFrom && late > 1.25*early {
			t.Errorf("%s grows: %.0f", name, values)
		}
	}
}

func (r *soakRun) deploySoak() {
	ctx := within(r.T, 5*time.Minute)
	root, err := Root()
	r.must(err)
	module, err := buildModule(ctx, root, r.TempDir(), "workflowguest")
	r.must(err)
	r.must(r.client.PushModule(ctx, "payments", module))
	r.must(r.weir(ctx, "topic", "create", "events", "--partitions", "2", "--tiered", "--local-age", "5s"))
	r.must(r.weir(ctx, "topic", "create", "paid", "--partitions", "1"))
	for _, file := range soakPipelines {
		_, err := r.client.Apply(ctx, file)
		r.must(err)
	}
}

// startLoad sends requests with idempotency keys, and retries each until it succeeds.
func (r *soakRun) startLoad() (stop func() error) {
	running, cancel := context.WithCancel(r.Context())
	var load sync.WaitGroup
	errs := make([]error, 2)
	send := func(i int, method string, count *int64, interval time.Duration, request func(n int64) (path, body string)) {
		for errs[i] == nil && pause(running, interval) == nil {
			*count++
			path, body := request(*count)
			errs[i] = retryFor(r.Context(), soakRecovery, func(context.Context) error {
				_, err := r.request(method, path, fmt.Sprint(*count), body)
				return err
			})
		}
	}
	load.Go(func() {
		send(0, http.MethodPost, &r.events, 10*time.Millisecond, func(n int64) (string, string) {
			return fmt.Sprint("/v1/topics/events?key=", n%soakKeys), fmt.Sprintf(`{"k":%d,"id":%d,"pad":"%4000s"}`, n%soakKeys, n, "")
		})
	})
	load.Go(func() {
		send(1, http.MethodPut, &r.payments, 200*time.Millisecond, func(n int64) (string, string) {
			return fmt.Sprint("/v1/functions/test/payment/", n%soakKeys), fmt.Sprintf(`{"amount":%d}`, n)
		})
	})
	return func() error {
		cancel()
		load.Wait()
		return errors.Join(errs...)
	}
}

func (r *soakRun) request(method, path, key, body string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(r.Context(), 15*time.Second)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, method, r.url+path, strings.NewReader(body))
	request.Header.Set("Idempotency-Key", key)
	request.Header.Set("Content-Type", "application/json")
	response, err := r.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return text, err
}

func (r *soakRun) injectFault() (name string) {
	sleep := func(most int) { time.Sleep(time.Duration(1+r.random.IntN(most)) * time.Second) }
	sleep(8)
	defer sleep(8)
	i := r.random.IntN(len(r.cluster.Controllers))
	m := r.cluster.Controllers[i]
	if i > 0 && r.random.IntN(3) == 0 {
		m.Kill()
		sleep(10)
		r.must(m.Start(r.Context()))
		return "a kill of " + m.Name
	}
	r.must(m.Suspend())
	sleep(25)
	r.must(m.Continue())
	return "a pause of " + m.Name
}

// compare waits until all results equal the sums of the numbers that were sent.
func (r *soakRun) compare(after string) {
	sum := func(n int64) string { return fmt.Sprintf("[%d,%d]", n, n*(n+1)/2) }
	for sql, want := range map[string]string{
		"SELECT n, total FROM overall": sum(r.events),
		"SELECT n, total FROM revenue": sum(r.payments),
		"CREATE TEMPORARY TABLE e (id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json'); SELECT COUNT(*), SUM(id) FROM e": sum(r.events),
	} {
		r.must(retryFor(r.Context(), soakRecovery, func(context.Context) error {
			if got, err := r.query(sql); err != nil || got != want {
				return fmt.Errorf("after %s, %s returned %s and %v, want %s", after, sql, got, err, want)
			}
			return nil
		}))
	}
	r.must(retryFor(r.Context(), soakRecovery, func(context.Context) error {
		var balance struct{ Amount int64 }
		text, err := r.request(http.MethodPost, "/v1/functions/test/ledger/all", "", "{}")
		if err == nil && (json.Unmarshal(text, &balance) != nil || balance.Amount != r.payments*(r.payments+1)/2) {
			r.Fatalf("after %s, the balance of %d payments is %s", after, r.payments, text)
		}
		return err
	}))
}

func (r *soakRun) query(sql string) (rows string, _ error) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	stream, err := r.client.Queries.Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
	if err != nil {
		return "", err
	}
	defer stream.Close()
	for stream.Receive() {
		rows += strings.Join(stream.Msg().GetRows(), "")
	}
	return rows, stream.Err()
}

// The next garbage collection is due at a multiple of the live heap.
var soakMetrics = regexp.MustCompile(`(?m)^(go_goroutines|process_open_fds|go_memstats_next_gc_bytes) (\S+)$`)

func (r *soakRun) measure() {
	var text []byte
	r.must(retryFor(r.Context(), soakRecovery, func(context.Context) (err error) {
		text, err = r.request(http.MethodGet, "/metrics", "", "")
		return err
	}))
	metrics := soakMetrics.FindAllStringSubmatch(string(text), -1)
	if len(metrics) != 3 {
		r.Fatalf("found only the metrics %q", metrics)
	}
	for _, m := range metrics {
		value, err := strconv.ParseFloat(m[2], 64)
		r.must(err)
		r.usage[m[1]] = append(r.usage[m[1]], value)
	}
	files, kinds, root := 0.0, map[string]int{}, filepath.Join(r.cluster.diskDir(), r.cluster.Controllers[0].Name)
	filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
		files++
		kinds[variablePart.ReplaceAllString(strings.TrimPrefix(path, root), "")]++
		return nil
	})
	r.usage["files"], r.fileKinds = append(r.usage["files"], files), append(r.fileKinds, kinds)
}

// logFileGrowth names the kinds of files whose number has changed since the end of the first third.
func (r *soakRun) logFileGrowth() {
	early, late := r.fileKinds[len(r.fileKinds)/3], r.fileKinds[len(r.fileKinds)-1]
	for _, kind := range slices.Sorted(maps.Keys(late)) {
		if early[kind] != late[kind] {
			r.Logf("%s: %d files, then %d", kind, early[kind], late[kind])
		}
	}
}
