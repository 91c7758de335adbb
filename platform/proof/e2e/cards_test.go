package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const (
	cardPartitions = 4
	cardFrame      = 50 // records of a message
)

// buildCards builds the fraud example: the module, the score service, the traffic,
// and the merchant scorer as a server of StateFun's.
var buildCards = sync.OnceValues(func() (dir string, err error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(filepath.Dir(built.binary), "fraud")
	example := filepath.Join(root, "examples", "03-fraud")
	return dir, errors.Join(
		os.MkdirAll(dir, 0o755),
		buildCardModule(context.Background(), example, filepath.Join(dir, "fraud.wasm")),
		run(context.Background(), example, nil, "go", "build", "-o", dir, "./scores", "./traffic"),
		run(context.Background(), filepath.Join(example, "remote"), nil, "go", "build", "-o", dir, "."),
	)
})

func buildCardModule(ctx context.Context, dir, wasm string) error {
	return run(ctx, dir, []string{"GOOS=wasip1", "GOARCH=wasm"}, "go", "build", "-buildmode=c-shared", "-trimpath", "-ldflags=-s -w", "-o", wasm, ".")
}

// cards is the fraud example as it runs, with what stands around it.
type cards struct {
	*world
	t       *testing.T
	parts   string   // folder of what was built
	replace []string // in the pipeline's files
	scores  *Member
	scorer  *Member // the merchant scorer as a server; it is not started
	streams map[string]string
	last    map[string]uint64 // what was stored last, by subject
}

func newCards(t *testing.T, w *world) *cards {
	t.Helper()
	parts, err := buildCards()
	if err != nil {
		t.Fatal(err)
	}
	c := &cards{world: w, t: t, parts: parts, streams: map[string]string{}, last: map[string]uint64{}}
	member := func(name, usual string, args ...string) *Member {
		address, err := freeAddress()
		if err != nil {
			t.Fatal(err)
		}
		c.replace = append(c.replace, "http://"+usual, "http://"+address)
		m := &Member{Name: name, Binary: filepath.Join(parts, name), Args: append(args, "-listen", address), Log: filepath.Join(t.TempDir(), name+".log")}
		t.Cleanup(m.Kill)
		return m
	}
	c.scores = member("scores", "127.0.0.1:7171")
	c.scorer = member("remote", "127.0.0.1:8000", "-service", c.replace[1])
	if err := c.scores.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"transactions", "confirmations", "alerts"} {
		c.streams[topic] = w.topic(t, topic, cardPartitions)
	}
	if err := w.client.PushModule(t.Context(), "fraud", filepath.Join(parts, "fraud.wasm")); err != nil {
		t.Fatal(err)
	}
	return c
}

// file is one of the example's, for the addresses of this test.
func (c *cards) file(name string, replace ...string) string {
	c.t.Helper()
	root, err := Root()
	if err != nil {
		c.t.Fatal(err)
	}
	b, err := os.ReadFile(filepath.Join(root, "examples", "03-fraud", name))
	if err != nil {
		c.t.Fatal(err)
	}
	text := strings.NewReplacer(c.replace...).Replace(string(b)) + "\ncheckpoint: {interval: 200ms}\n"
	return strings.NewReplacer(replace...).Replace(text)
}

func (c *cards) start(name string, replace ...string) {
	c.t.Helper()
	if _, err := c.client.Apply(c.t.Context(), c.file(name, replace...)); err != nil {
		c.t.Fatal(err)
	}
	c.state(c.t, "fraud", "running")
}

// publish stores records, keyed by account, once through every death of the server.
func (c *cards) publish(topic string, records []string) {
	c.t.Helper()
	js, err := jetstream.New(c.nc)
	if err != nil {
		c.t.Fatal(err)
	}
	parts := make([][]string, cardPartitions)
	for _, r := range records {
		p := key.Partition([]byte(who(r).Account), cardPartitions)
		parts[p] = append(parts[p], r)
	}
	rows := frame.NewBuilder(schema.Raw())
	var enc frame.StoredEncoder
	for p, records := range parts {
		subject := fmt.Sprintf("weir.t.%s.%s.%d.r", Namespace, topic, p)
		for ; len(records) > 0; records = records[min(cardFrame, len(records)):] {
			rows.Reset()
			for _, r := range records[:min(cardFrame, len(records))] {
				rows.Column(0).AppendBytes([]byte(who(r).Account))
				rows.Column(1).AppendBytes([]byte(r))
				rows.Column(2).AppendInt64(time.Now().UnixMicro())
				rows.Column(3).AppendNull()
			}
			msg, err := enc.Append(nil, &frame.Stored{Schema: schema.Raw(), Rows: rows.Rows(), Columns: rows.Columns()}, frame.CodecNone)
			if err != nil {
				c.t.Fatal(err)
			}
			c.last[subject], err = store(within(c.t, patience), js, c.streams[topic], &nats.Msg{Subject: subject, Data: msg, Header: nats.Header{"Weir-Frame": {"1"}}}, c.last[subject])
			if err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

// who reads whom a record concerns.
func who(record string) (r struct{ Account, Merchant string }) {
	_ = json.Unmarshal([]byte(record), &r) // traffic wrote it
	return r
}

func fraudsOf(confirmations []string) map[string]int {
	frauds := map[string]int{}
	for _, r := range confirmations {
		frauds[who(r).Account]++
	}
	return frauds
}

func payment(id, account, merchant string, amount int) string {
	return fmt.Sprintf(`{"id":%q,"account":%q,"merchant":%q,"amount":%d}`, id, account, merchant, amount)
}

// ask calls a function with a message that says nothing but its type, and waits for
// the checkpoint that has what the answer tells.
func (c *cards) ask(typ, id, typename string, answer any) error {
	r, err := c.client.Functions.Call(c.t.Context(), connect.NewRequest(&weirv1.CallRequest{
		Namespace: Namespace, Message: &weirv1.FunctionMessage{Type: typ, Id: id, Typename: typename, Value: []byte("{}")}, TimeoutMs: 60_000,
	}))
	if err != nil {
		return err
	}
	return json.Unmarshal(r.Msg.GetValue(), answer)
}

// counted waits until the accounts' functions have counted their frauds for good.
func (c *cards) counted(frauds map[string]int) {
	c.t.Helper()
	errs := make(chan error, len(frauds))
	turn := make(chan struct{}, 100)
	for account, want := range frauds {
		go func() {
			turn <- struct{}{}
			defer func() { <-turn }()
			var got struct{ Frauds int }
			err := c.ask("com.example/fraud-count", account, "com.example/CountFrauds", &got)
			for err == nil && got.Frauds != want {
				if err = pause(c.t.Context(), pollEvery); err == nil {
					err = c.ask("com.example/fraud-count", account, "com.example/CountFrauds", &got)
				}
			}
			errs <- err
		}()
	}
	for range frauds {
		if err := <-errs; err != nil {
			c.t.Fatal(err)
		}
	}
}

// alerts waits for so many, and gives how often each stands in the topic.
func (c *cards) alerts(want int) map[string]int {
	c.t.Helper()
	told, n := map[string]int{}, 0
	_, err := Follow(c.t.Context(), c.nc, c.streams["alerts"], 0, patience, func(m Message) error {
		for row := range m.Rows() {
			told[string(m.Frame.Columns[1].BytesAt(row))]++
			n++
		}
		return nil
	}, func() bool { return n >= want })
	if err != nil {
		s, problem := c.client.Status(c.t.Context(), "fraud")
		c.t.Fatalf("%d alerts, want %d: %v\n%v, %v", n, want, err, s, problem)
	}
	return told
}

// settle waits until all payments are judged, stops the pipeline, so that nothing can
// come any more, and holds all alerts against those that must be, each once.
func (c *cards) settle(want []string) {
	c.t.Helper()
	c.alerts(len(want))
	ctx := within(c.t, patience)
	for {
		c.mustWeir(c.t, "", "pipeline", "stop", "fraud")
		left := c.mustWeir(c.t, "", "state", "dump", "fraud", "com.example/transaction-manager", "-o", "json")
		if strings.TrimSpace(left) == "" {
			break
		}
		c.mustWeir(c.t, "", "pipeline", "resume", "fraud")
		if pause(ctx, pollEvery) != nil {
			c.t.Fatalf("these transactions are never judged: %.1000s", left)
		}
	}
	expected := map[string]int{}
	for _, w := range want {
		expected[w]++
	}
	if told := c.alerts(len(want)); !maps.Equal(told, expected) {
		for alert := range told {
			if told[alert] != expected[alert] {
				c.t.Errorf("%d times, want %d: %s", told[alert], expected[alert], alert)
			}
		}
		for alert := range expected {
			if told[alert] == 0 {
				c.t.Errorf("missing: %s", alert)
			}
		}
	}
}

// traffic makes payments and what must come of them.
func (c *cards) traffic(n int, seed uint64) (confirmations, transactions, expected []string) {
	c.t.Helper()
	dir := c.t.TempDir()
	if err := run(c.t.Context(), dir, nil, filepath.Join(c.parts, "traffic"), "-transactions", fmt.Sprint(n), "-seed", fmt.Sprint(seed), dir); err != nil {
		c.t.Fatal(err)
	}
	read := func(name string) []string {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			c.t.Fatal(err)
		}
		return strings.Split(strings.TrimSpace(string(b)), "\n")
	}
	return read("confirmations.jsonl"), read("transactions.jsonl"), read("expected.jsonl")
}

// restart kills the server and starts it again.
func (c *cards) restart() {
	c.t.Helper()
	c.process.Kill()
	p, err := c.setup.Start(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	c.process = p
}

// again kills another process and starts it again.
func (c *cards) again(m *Member) {
	c.t.Helper()
	m.Kill()
	if err := m.Start(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// idle waits until nothing moves any more: then no checkpoint is taken either,
// although timers of 30 days stand.
func (c *cards) idle() {
	c.t.Helper()
	ctx := within(c.t, patience)
	for before := uint64(0); ; {
		s, err := c.client.Status(ctx, "fraud")
		if err != nil {
			c.t.Fatal(err)
		}
		if s.LastCheckpoint.GetId() == before {
			return
		}
		before = s.LastCheckpoint.GetId()
		if pause(ctx, time.Second) != nil { // five intervals
			c.t.Fatalf("nothing happens, and checkpoints go on: %v", s)
		}
	}
}

// withThresholds makes the next version of the application, as the example's
// README says, and gives its pipeline's file.
func (c *cards) withThresholds() string {
	c.t.Helper()
	root, err := Root()
	if err != nil {
		c.t.Fatal(err)
	}
	dir := c.t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, "examples", "03-fraud"))); err != nil {
		c.t.Fatal(err)
	}
	file := filepath.Join(dir, "pipeline.yaml")
	err = errors.Join(
		run(c.t.Context(), dir, nil, "git", "apply", "threshold.patch"),
		run(c.t.Context(), dir, nil, "go", "mod", "edit", "-replace", "github.com/weirstream/weir/sdk/go="+filepath.Join(root, "sdk", "go")),
		buildCardModule(c.t.Context(), dir, filepath.Join(dir, "fraud.wasm")),
		os.WriteFile(file, []byte(c.file("pipeline.yaml")), 0o644),
	)
	if err != nil {
		c.t.Fatal(err)
	}
	return file
}
