package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/powercut"
)

var powerCutThree = flag.Bool("power-cut-three", false, "run TestPowerCutsLoseNoAcknowledgement on three servers")

// The explicit interval is longer than the test, so replies must cause their own checkpoints.
const acknowledgedPipeline = `
pipeline: counter
checkpoint: {interval: 10m}
functions:
  modules: [functions]
  types: [test/left]
  egress:
    - {id: test/counts, topic: counts}
`

// acknowledgedRun writes through every interface of a default installation, and remembers what was acknowledged.
type acknowledgedRun struct {
	*testing.T
	disk        powercut.Disk
	start, kill func()
	url         string
	env         []string // of the CLI
	client      *Client
	http        *http.Client
	js          jetstream.JetStream
	queueLock   sync.Mutex
	queue       *plainQueue

	nextID  atomic.Int64
	mu      sync.Mutex
	records map[int64]bool   // in the topic events; true once they have survived a cut
	readTo  uint64           // the sequence of the last of those
	counts  map[string]int64 // by the ID of a function
}

// writeWay stores an ID, and notes it if that succeeds.
type writeWay struct {
	name  string
	write func(r *acknowledgedRun, ctx context.Context, id int64) error
}

var writeWays = []writeWay{
	{"Connect", func(r *acknowledgedRun, ctx context.Context, id int64) error {
		_, err := r.client.Topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "events", Records: []*weirv1.Record{{Value: idRecord(id)}}}))
		return r.noteRecord(id, err)
	}},
	{"HTTP", func(r *acknowledgedRun, ctx context.Context, id int64) error { return r.post(ctx, id, "") }},
	{"HTTP with an idempotency key", func(r *acknowledgedRun, ctx context.Context, id int64) error { return r.post(ctx, id, fmt.Sprint(id)) }},
	{"JetStream", func(r *acknowledgedRun, ctx context.Context, id int64) error {
		_, err := r.js.Publish(ctx, fmt.Sprint("events.", id), idRecord(id))
		return r.noteRecord(id, err)
	}},
	{"a JetStream consumer", func(r *acknowledgedRun, ctx context.Context, _ int64) error {
		r.queueLock.Lock()
		defer r.queueLock.Unlock()
		return errors.Join(r.queue.publish(ctx, 1), r.consumeQueue(ctx))
	}},
	{"SQL", func(r *acknowledgedRun, ctx context.Context, id int64) error {
		return r.noteRecord(id, r.weir(ctx, "sql", "-e", fmt.Sprintf(
			"CREATE TEMPORARY TABLE events (id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json'); INSERT INTO events VALUES (%d)", id)))
	}},
	{"message", func(r *acknowledgedRun, ctx context.Context, id int64) error {
		_, err := r.client.Functions.Send(ctx, connect.NewRequest(&weirv1.SendRequest{Messages: []*weirv1.FunctionMessage{orderTo(fmt.Sprint(id), order{})}}))
		return r.noteCount(id, 1, err)
	}},
	{"call", func(r *acknowledgedRun, ctx context.Context, id int64) error {
		n, err := r.call(ctx, fmt.Sprint(id), order{Clock: true, Reply: true}, nil)
		return r.noteCount(id, n, err)
	}},
}

// Each cut follows an acknowledgement immediately. The first cuts use one interface each, so that no other request causes
// the sync that it may have omitted.
func TestPowerCutsLoseNoAcknowledgement(t *testing.T) {
	seed := testseed.Next(t)
	random := rand.New(rand.NewPCG(seed, 1))
	r := &acknowledgedRun{T: t, records: map[int64]bool{}, counts: map[string]int64{}}
	if *powerCutThree {
		r.openThreeServers()
	} else {
		r.openOneServer(seed)
	}
	r.deploy()
	for cut := range *powerCuts {
		ways := []writeWay{writeWays[cut%len(writeWays)]}
		for cut >= len(writeWays) && random.IntN(4) > 0 {
			ways = append(ways, writeWays[random.IntN(len(writeWays))])
		}
		r.writeUntilCut(ways, time.Duration(random.IntN(300))*time.Millisecond)
		r.start()
		r.verify(fmt.Sprintf("cut %d, after a write through %s", cut, ways[0].name))
	}
	r.readTo = 0
	r.verify("at the end")
	t.Logf("%d cuts; %d writes, of which %d were acknowledged records", *powerCuts, r.nextID.Load(), len(r.records))
}

func (r *acknowledgedRun) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *acknowledgedRun) openOneServer(seed uint64) {
	setup, err := NewSetup(built.binary, r.TempDir())
	r.must(err)
	w := &world{setup: setup}
	r.disk, r.url, r.client, r.http = mountPowerCutDisk(r.T, setup, seed), setup.URL(), NewClient(setup.URL()), &http.Client{}
	r.start = func() {
		w.process, err = w.setup.Start(r.Context())
		r.must(err)
	}
	r.kill = func() { w.process.Kill() }
	r.start()
	r.Cleanup(func() { r.kill(); w.logOnFailure(r.T) })
	w.setup.NATSClient, r.queue = r.dial(setup.NATSURL()), newPlainQueue(setup.NATSURL(), 1)
}

func (r *acknowledgedRun) openThreeServers() *Cluster {
	dir := r.TempDir()
	c, err := NewThreeServers(ClusterSetup{Binary: built.binary, Dir: dir, Slots: 4, BlobURL: "file://" + r.TempDir()})
	r.must(errors.Join(err, os.Mkdir(c.diskDir(), 0o700)))
	r.disk, err = powercut.MountExt4(c.diskDir(), filepath.Join(dir, "disk.img"))
	r.must(err)
	r.url, r.client, r.env = c.URLs[0], newTLSClient(c.URLs[0], c.Token, c.trust), []string{"WEIR_TOKEN=" + c.Token, "WEIR_TLS_CA=" + filepath.Join(dir, "files", "ca.pem")}
	r.http = &http.Client{Transport: shown{c.Token, &http.Transport{TLSClientConfig: c.trust}}}
	r.start, r.kill = func() { r.must(c.Start(r.Context())) }, c.Kill
	r.Cleanup(func() {
		if r.kill(); r.Failed() {
			out, _ := exec.Command("sh", "-c", "grep -hi damage "+dir+"/*.log | head -n 40").Output()
			r.Logf("%s", out)
			showTails(r.T, dir)
		}
		r.must(r.disk.Unmount())
	})
	r.start()
	r.dial(c.NATSURL, natsLogin(c.trust, c.Token)...)
	r.queue = newPlainQueue(c.NATSURL, len(c.Controllers), natsLogin(c.trust, c.Token)...)
	return c
}

func (r *acknowledgedRun) consumeQueue(ctx context.Context) error {
	err := r.queue.consume(ctx)
	if errors.Is(err, errWrong) {
		r.Error(err)
	}
	return err
}

func (r *acknowledgedRun) dial(url string, login ...nats.Option) *nats.Conn {
	nc, err := DialNATS(url, login...)
	r.must(err)
	r.Cleanup(nc.Close)
	r.js, err = jetstream.New(nc)
	r.must(err)
	return nc
}

func (r *acknowledgedRun) deploy() {
	ctx := within(r.T, patience)
	_, err := r.client.CreateTopic(ctx, "events", 2, weirv1.Layout_LAYOUT_FRAMES)
	r.must(err)
	_, err = r.client.CreateTopic(ctx, "counts", 1, weirv1.Layout_LAYOUT_FRAMES)
	r.must(errors.Join(err, r.client.PushModule(ctx, "functions", built.functions)))
	_, err = r.client.Apply(ctx, acknowledgedPipeline)
	r.must(errors.Join(err, retryFor(ctx, patience, r.queue.create)))
}

// writeUntilCut writes concurrently. After some time, the next acknowledgement of the first way cuts the power.
func (r *acknowledgedRun) writeUntilCut(ways []writeWay, least time.Duration) {
	ctx, stop := context.WithTimeout(r.Context(), patience)
	var others sync.WaitGroup
	defer others.Wait()
	defer stop()
	for _, way := range ways[1:] {
		others.Go(func() {
			for ctx.Err() == nil {
				if way.write(r, ctx, r.nextID.Add(1)) != nil {
					pause(ctx, pollEvery)
				}
			}
		})
	}
	for end := time.Now().Add(least); ; {
		r.must(retryFor(ctx, patience, func(ctx context.Context) error { return ways[0].write(r, ctx, r.nextID.Add(1)) }))
		if time.Now().After(end) {
			r.must(r.disk.Cut(r.kill))
			return
		}
	}
}

// verify checks the writes since the last call, or all records if readTo is 0.
func (r *acknowledgedRun) verify(when string) {
	r.must(retryFor(r.Context(), patience, r.consumeQueue))
	var missing map[int64]bool
	from := r.readTo
	r.must(retryFor(r.Context(), patience, func(ctx context.Context) error {
		stream, err := r.client.Topics.Read(ctx, connect.NewRequest(&weirv1.ReadRequest{Topic: "events", From: &weirv1.ReadRequest_Sequence{Sequence: max(from, 1)}, UntilEnd: true}))
		if err != nil {
			return err
		}
		defer stream.Close()
		missing = maps.Clone(r.records)
		maps.DeleteFunc(missing, func(_ int64, survived bool) bool { return survived && from > 0 })
		for stream.Receive() {
			for _, record := range stream.Msg().Records {
				var e powerCutEvent
				r.must(json.Unmarshal(record.Value, &e))
				delete(missing, e.ID)
				r.readTo = max(r.readTo, record.GetSequence())
			}
		}
		return stream.Err()
	}))
	if len(missing) > 0 {
		r.Fatalf("%s: acknowledged records are lost: %v", when, slices.Sorted(maps.Keys(missing)))
	}
	for id := range r.records {
		r.records[id] = true
	}
	for id, want := range r.counts { // a call is processed after all earlier messages
		r.must(retryFor(r.Context(), patience, func(ctx context.Context) error {
			got, err := r.call(ctx, id, order{Get: true}, new(false))
			if err == nil && got != want {
				r.Fatalf("%s: function %s has the count %d, but %d was acknowledged", when, id, got, want)
			}
			return err
		}))
	}
	clear(r.counts)
}

// idRecord pads some records, so that many cuts follow the start of a new message block.
func idRecord(id int64) []byte {
	pad := make([]byte, []int{0, 0, 0, 16 << 10}[id%4])
	rand.NewChaCha8([32]byte{}).Read(pad)
	return fmt.Appendf(nil, `{"id":%d,"pad":"%x"}`, id, pad)
}

func orderTo(id string, o order) *weirv1.FunctionMessage {
	value, _ := json.Marshal(o)
	return &weirv1.FunctionMessage{Type: "test/left", Id: id, Value: value}
}

func (r *acknowledgedRun) call(ctx context.Context, id string, o order, committed *bool) (int64, error) {
	reply, err := r.client.Functions.Call(ctx, connect.NewRequest(&weirv1.CallRequest{Message: orderTo(id, o), Committed: committed}))
	var c count
	if err == nil {
		err = json.Unmarshal(reply.Msg.GetValue(), &c)
	}
	return c.N, err
}

func (r *acknowledgedRun) post(ctx context.Context, id int64, key string) error {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+"/v1/topics/events", bytes.NewReader(idRecord(id)))
	request.Header.Set("Idempotency-Key", key)
	response, err := r.http.Do(request)
	if err != nil {
		return err
	}
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return r.noteRecord(id, nil)
}

func (r *acknowledgedRun) weir(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, built.binary, args...)
	cmd.Env = append(append(os.Environ(), "WEIR_SERVER="+r.url), r.env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (r *acknowledgedRun) noteRecord(id int64, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.records[id] = false
	}
	return err
}

func (r *acknowledgedRun) noteCount(id, n int64, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.counts[fmt.Sprint(id)] = n
	}
	return err
}
