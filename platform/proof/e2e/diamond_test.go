package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/batch"
)

// The four pipelines of a bank. Each account starts at zero, so the balances of both sides always add up to zero.
var diamond = [][2]string{
	{"accounts", `CREATE TABLE transfers (src INT, dst INT, cents BIGINT) WITH ('connector' = 'topic', 'topic' = 'transfers', 'format' = 'json');
		CREATE MATERIALIZED VIEW accounts AS SELECT id, SUM(cents) AS balance, COUNT(*) AS entries
		FROM (SELECT src AS id, -cents AS cents FROM transfers UNION ALL SELECT dst, cents FROM transfers) GROUP BY id;`},
	{"west", "CREATE MATERIALIZED VIEW west AS SELECT * FROM accounts WHERE MOD(id, 2) = 0;"},
	{"east", "SET 'execution.checkpointing.interval' = '150 ms'; CREATE MATERIALIZED VIEW east AS SELECT * FROM accounts WHERE MOD(id, 2) = 1;"},
	{"bank", "CREATE MATERIALIZED VIEW bank AS " + bankTotal + ";"},
}

const bankTotal = "SELECT COALESCE(SUM(balance), 0) AS total, COALESCE(SUM(entries), 0) AS entries FROM (SELECT * FROM west UNION ALL SELECT * FROM east)"

// queryRows returns the rows of a query, separated by spaces.
func queryRows(ctx context.Context, c *Client, sql string) (string, error) {
	answer, err := c.Queries.Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Namespace: Namespace, Sql: sql}))
	if err != nil {
		return "", err
	}
	defer answer.Close()
	var rows []string
	for answer.Receive() {
		rows = append(rows, answer.Msg().GetRows()...)
	}
	return strings.Join(rows, " "), answer.Err()
}

type diamondRun struct {
	t      *testing.T
	client *Client
	reads  atomic.Int64
	// entries is the count that each reader saw last.
	entries [4]atomic.Int64
}

func (d *diamondRun) check(reader int, format, row string) {
	var total, entries int64
	if _, err := fmt.Sscanf(row, format, &total, &entries); err != nil || total != 0 || entries%2 != 0 {
		d.t.Errorf("reader %d saw %s, want a total of 0 and whole transfers", reader, row)
	}
	if was := d.entries[reader].Swap(entries); entries < was && reader != 2 { // that query can settle for an earlier epoch
		d.t.Errorf("reader %d went back from %d to %d entries", reader, was, entries)
	}
	d.reads.Add(1)
}

// start publishes transfers and reads totals until the result is called. Requests can fail, because servers are killed.
func (d *diamondRun) start(r *rand.Rand) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var all sync.WaitGroup
	repeat := func(every time.Duration, do func()) {
		all.Go(func() {
			for pause(ctx, every) == nil {
				do()
			}
		})
	}
	repeat(10*time.Millisecond, func() {
		records := make([]*weirv1.Record, []int{1, 1, 20, 300}[r.IntN(4)])
		for i := range records {
			records[i] = &weirv1.Record{Value: fmt.Appendf(nil, `{"src":%d,"dst":%d,"cents":%d}`, r.IntN(10_000), r.IntN(10_000), 1+r.IntN(1000))}
		}
		_, _ = d.client.Topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Namespace: Namespace, Topic: "transfers", Records: records}))
	})
	for reader, sql := range []string{"SELECT * FROM bank", bankTotal, "SELECT entries - (SELECT COALESCE(SUM(entries), 0) FROM accounts), entries FROM bank"} {
		repeat(30*time.Millisecond, func() {
			if row, err := queryRows(ctx, d.client, sql); err == nil && row != "" {
				d.check(reader, "[%d,%d]", row)
			}
		})
	}
	repeat(30*time.Millisecond, func() {
		changes, err := d.client.Queries.SubscribeView(ctx, connect.NewRequest(&weirv1.SubscribeViewRequest{Namespace: Namespace, View: "bank"}))
		if err != nil {
			return
		}
		defer changes.Close()
		for changes.Receive() {
			for i, row := range changes.Msg().GetRows() {
				if !batch.TakesBack(changes.Msg().GetKinds()[i]) {
					d.check(3, `{"total":%d,"entries":%d}`, row)
				}
			}
		}
	})
	return func() {
		cancel()
		all.Wait()
	}
}

func (d *diamondRun) must(what string, do func(context.Context) error) {
	d.t.Helper()
	if err := insist(d.t.Context(), 3*patience, do); err != nil {
		d.t.Fatalf("%s: %v", what, err)
	}
}

// awaitProgress waits until every reader has seen new transfers twice, because the first time can predate a kill.
func (d *diamondRun) awaitProgress() {
	for range 2 {
		for reader := range d.entries {
			before := d.entries[reader].Load()
			d.must("await new transfers", func(context.Context) error {
				if d.entries[reader].Load() <= before {
					return fmt.Errorf("reader %d stays at %d entries", reader, before)
				}
				return nil
			})
		}
	}
}

func runDiamond(t *testing.T, client *Client, kills int, kill func(*rand.Rand)) {
	d, seed := &diamondRun{t: t, client: client}, testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	d.must("create the topic", func(ctx context.Context) error {
		_, err := client.CreateTopic(ctx, "transfers", 2, 0)
		return err
	})
	apply := func(p [2]string, backfill bool) {
		file := fmt.Sprintf("SET 'pipeline.name' = '%s'; SET 'parallelism.default' = '%d'; %s", p[0], 1+r.IntN(2), p[1])
		d.must("apply "+p[0], func(ctx context.Context) error {
			_, err := client.Pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: file, Backfill: backfill}))
			return err
		})
	}
	for _, p := range diamond {
		apply(p, false)
	}
	stop := d.start(rand.New(rand.NewPCG(seed, 1)))
	defer stop()
	for i := range kills {
		if d.awaitProgress(); i%2 == 1 { // rebuild a pipeline with an equivalent query
			p := diamond[r.IntN(len(diamond))]
			head, body, _ := strings.Cut(strings.TrimSuffix(p[1], ";"), " AS SELECT ")
			apply([2]string{p[0], fmt.Sprintf("%s AS SELECT * FROM (SELECT %s) WHERE entries > -%d;", head, body, i)}, true)
		}
		time.Sleep(time.Duration(r.IntN(500)) * time.Millisecond)
		kill(r)
	}
	d.awaitProgress()
	stop()
	d.must("compare with the topic", func(ctx context.Context) error {
		want, err := queryRows(ctx, client, "SELECT 0, 2 * COUNT(*) FROM transfers")
		if got, _ := queryRows(ctx, client, "SELECT * FROM bank"); err == nil && got != want {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return err
	})
	t.Logf("%d reads, %d kills, %d transfers", d.reads.Load(), kills, d.entries[0].Load()/2)
}

func TestADiamondOfViewsIsCorrectThroughKills(t *testing.T) {
	w, kills := alone(t, "--nats-max-bytes", "1GiB"), 3
	if os.Getenv("WEIR_TEST_SIZE") == "full" {
		kills = 20
	}
	runDiamond(t, w.client, kills, func(*rand.Rand) {
		w.process.Kill()
		var err error
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

// viewCluster returns a cluster that has not been started.
func viewCluster(t *testing.T) *Cluster {
	t.Helper()
	dir := t.TempDir()
	c, err := NewCluster(ClusterSetup{Binary: built.binary, Dir: dir, Controllers: 3, Workers: 2, Slots: 12, BlobURL: "file://" + filepath.Join(dir, "blobs")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if c.Kill(); t.Failed() {
			showTails(t, dir)
		}
	})
	return c
}

func TestADiamondOfViewsSurvivesFailovers(t *testing.T) {
	c := viewCluster(t)
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	members := slices.Concat(c.Controllers, c.Workers)
	runDiamond(t, NewClient(c.URLs[0]), 20, func(r *rand.Rand) {
		m := members[r.IntN(len(members))]
		m.Kill()
		if err := m.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}
