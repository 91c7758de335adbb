package udf

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// heldRequest is a request that the server has received and answers on demand with twice its body.
type heldRequest struct {
	text, idempotencyKey string
	release              chan struct{}
}

// awaitRig runs a function against a server whose responses the test releases one at a time.
type awaitRig struct {
	*rig
	awaiter  *awaiter
	arrivals chan *heldRequest
	held     []*heldRequest
	received []*heldRequest
}

func openAwaiting(t *testing.T, p plan) *awaitRig {
	t.Helper()
	r := &awaitRig{arrivals: make(chan *heldRequest)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		n, _ := strconv.ParseInt(string(body), 10, 64)
		held := &heldRequest{request.URL.Path + " " + string(body), request.Header.Get("Idempotency-Key"), make(chan struct{})}
		select {
		case r.arrivals <- held:
		case <-request.Context().Done():
		}
		select {
		case <-held.release:
			_, _ = fmt.Fprint(w, 2*n)
		case <-request.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	p.endpoints = map[string]endpoint.Config{"api": {URL: server.URL, TimeoutMs: time.Hour.Milliseconds(), SendUncommitted: p.sendUncommitted}}
	p.deps.Endpoints = func(context.Context) endpoint.Env { return endpoint.Env{Dial: new(net.Dialer).DialContext} }
	r.rig = open(t, p)
	r.awaiter = r.innerMode().(*awaiter)
	r.wake()
	return r
}

func (r *awaitRig) wake() {
	r.t.Helper()
	if err := r.Woken(); err != nil {
		r.t.Fatal(err)
	}
}

// collect waits until the server holds all outstanding requests.
func (r *awaitRig) collect() {
	for len(r.held) < r.awaiter.calls.Flying() {
		held := <-r.arrivals
		r.held, r.received = append(r.held, held), append(r.received, held)
	}
	slices.SortFunc(r.held, func(a, b *heldRequest) int { return strings.Compare(a.text, b.text) })
}

// respond answers one of the outstanding requests and returns it, or nil if there is none.
func (r *awaitRig) respond(choice int) *heldRequest {
	if r.collect(); len(r.held) == 0 {
		return nil
	}
	choice %= len(r.held)
	held := r.held[choice]
	r.held = slices.Delete(r.held, choice, choice+1)
	select {
	case <-r.awaiter.arrived:
	default:
	}
	close(held.release)
	<-r.awaiter.arrived
	r.wake()
	return held
}

func (r *awaitRig) respondToAll() {
	for r.respond(0) != nil {
		continue
	}
}

// sessionEvent is a row, a watermark (without a key), or the release of a response.
type sessionEvent struct {
	key     string
	n, time int64
	respond int
}

func sessionEvents(seed uint64, count int) (events []sessionEvent) {
	random, now := rand.New(rand.NewPCG(seed, 1)), int64(100)
	for range count {
		switch now += random.Int64N(4); random.IntN(5) {
		case 0:
			events = append(events, sessionEvent{time: now})
			now++
		case 1, 2:
			events = append(events, sessionEvent{key: string(rune('a' + random.IntN(3))), n: 1 + random.Int64N(2), time: now})
		default:
			events = append(events, sessionEvent{respond: 1 + random.IntN(6)})
		}
	}
	return append(events, sessionEvent{time: element.MaxTime})
}

// sessionModel returns the output per key and the number of requests of a function whose requests return immediately.
func sessionModel(events []sessionEvent) (output map[string][]string, requests int) {
	output = map[string][]string{}
	sums, ends := map[string]int64{}, map[string]int64{}
	for _, e := range events {
		switch {
		case e.key != "":
			output[e.key] = append(output[e.key], fmt.Sprintf("before %d at %d", sums[e.key], e.time))
			sums[e.key] += 2 * e.n
			ends[e.key] = e.time + 10
			requests += 2
		case e.respond == 0:
			for key, end := range ends {
				if end <= e.time {
					output[key] = append(output[key], fmt.Sprintf("closed %d at %d", 2*sums[key], end))
					delete(sums, key)
					delete(ends, key)
					requests++
				}
			}
		}
	}
	return output, requests
}

// play applies an event and returns the request that it answered, if any.
func (r *awaitRig) play(e sessionEvent) *heldRequest {
	defer r.collect()
	switch {
	case e.respond > 0:
		return r.respond(e.respond)
	case e.key != "":
		r.send(0, operatortest.Of(e.time, e.key, e.n))
	default:
		r.event(e.time)
	}
	return nil
}

func (r *awaitRig) verifySessions(rows []operatortest.Row, want map[string][]string) {
	r.t.Helper()
	got := map[string][]string{}
	for _, row := range rows {
		key := row.Values[0].(string)
		got[key] = append(got[key], fmt.Sprintf("%s at %d", row.Values[1], row.Time))
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		r.t.Fatalf("output:\n%q\nwant:\n%q", got, want)
	}
	if late := r.meter.LateRecords.Load(); late > 0 {
		r.t.Errorf("%d rows were emitted behind the watermark", late)
	}
	_, bytes := r.awaiter.backlog.Size()
	if last := r.marks[len(r.marks)-1].Time; last != element.MaxTime || r.Status().Unfinished || bytes != 0 {
		r.t.Errorf("at the end, the watermark is %d and %d causes with %d bytes wait", last, r.Status().Pending, bytes)
	}
}

func TestAwaitingEqualsSynchronousExecution(t *testing.T) {
	alive(t)
	for seed := range uint64(testseed.Size(3, 8)) {
		events := sessionEvents(seed, 120)
		want, requests := sessionModel(events)
		r := openAwaiting(t, plan{function: "sessions"})
		for _, e := range events {
			r.play(e)
		}
		r.respondToAll()
		r.verifySessions(r.rows[0], want)
		if len(r.received) != requests {
			t.Errorf("seed %d: the server received %d requests, want %d", seed, len(r.received), requests)
		}
		r.close()
	}
}

func TestAwaitingSurvivesAKillAtEveryStep(t *testing.T) {
	const checkpointEvery = 4
	events := sessionEvents(3, 48)
	want, requests := sessionModel(events)
	for killAt := range events {
		var segments [][]state.Entry
		var rows []operatortest.Row
		var answered, committed []*heldRequest
		resumeAt := 0
		first := openAwaiting(t, plan{function: "sessions"})
		for i, e := range events[:killAt+1] {
			if i%checkpointEvery == 0 {
				segments = append(segments, first.barrier())
				rows, committed, resumeAt = slices.Clone(first.rows[0]), slices.Clone(answered), i
			}
			if held := first.play(e); held != nil {
				answered = append(answered, held)
			}
		}
		first.close()

		second := openAwaiting(t, plan{function: "sessions", segments: segments})
		for _, e := range events[resumeAt:] {
			second.play(e)
		}
		second.respondToAll()
		second.verifySessions(append(rows, second.rows[0]...), want)
		distinct := map[string]bool{}
		for _, held := range slices.Concat(first.received, second.received) {
			distinct[held.idempotencyKey] = true
		}
		if len(distinct) != requests {
			t.Fatalf("kill at %d: %d idempotency keys for %d requests", killAt, len(distinct), requests)
		}
		for _, held := range second.received {
			if slices.ContainsFunc(committed, func(c *heldRequest) bool { return c.idempotencyKey == held.idempotencyKey }) {
				t.Fatalf("kill at %d: the committed request %s was repeated", killAt, held.text)
			}
		}
		segments = append(segments, second.barrier())
		second.close()
		if third := openAwaiting(t, plan{function: "sessions", segments: segments}); third.Status().Unfinished {
			t.Fatalf("kill at %d: completed rows were restored", killAt)
		}
	}
}

func TestReplaySeesTheSameClockSeedAndState(t *testing.T) {
	r := openAwaiting(t, plan{function: "cached"})
	r.send(0, operatortest.Of(1, "a", int64(-2)))
	r.advance(500)
	r.respondToAll()
	r.send(0, operatortest.Of(2, "a", int64(7)))
	r.advance(time.Minute.Microseconds()) // the token expires while the handler uses it
	r.respondToAll()
	if got := r.texts(0); !slices.Equal(got, []string{"false", "true"}) || len(r.letters()) > 0 {
		t.Errorf("output %q, dead letters %v", got, r.letters())
	}
	if n := strings.Count(r.log.String(), "handling 7"); n != 1 {
		t.Errorf("the handler's line was logged %d times", n)
	}
}

func TestDivergenceOnReplayIsADeadLetter(t *testing.T) {
	r := openAwaiting(t, plan{function: "cached"})
	r.send(0, operatortest.Of(1, "a", int64(-1)), operatortest.Of(2, "a", int64(5)))
	r.respondToAll()
	if letters := r.letters(); len(letters) != 1 || !strings.Contains(letters[0].Text(), "did not repeat its step POST /token on endpoint api") {
		t.Errorf("dead letters: %v", letters)
	}
	if got := r.texts(0); !slices.Equal(got, []string{"false"}) || len(r.received) != 2 {
		t.Errorf("output %q after %d requests, want only the second row's, after 2", got, len(r.received))
	}
}

func TestABacklogPausesTheSourcesButNotBarriers(t *testing.T) {
	r := openAwaiting(t, plan{function: "cached"})
	control := &operator.CheckpointControl{PauseChanged: func() {}}
	r.awaiter.backlog.Checkpoints = control
	r.send(0, slices.Repeat([]operatortest.Row{operatortest.Of(1, "a", int64(1))}, async.MaxBacklogRows)...)
	if !r.Status().Full || !control.Paused() {
		t.Fatalf("with %d rows waiting: braking %t, paused %t", r.Status().Pending, r.Status().Full, control.Paused())
	}
	restored := openAwaiting(t, plan{function: "cached", segments: [][]state.Entry{r.barrier()}})
	if restored.Status().Pending != async.MaxBacklogRows || !restored.Status().Full {
		t.Errorf("%d rows were restored, want %d and backpressure", restored.Status().Pending, async.MaxBacklogRows)
	}
	if r.close(); control.Paused() {
		t.Error("the sources are still paused after Close")
	}
}

func TestTheFinalCheckpointCompletesSuspendedHandlers(t *testing.T) {
	r := openAwaiting(t, plan{function: "cached"})
	r.send(0, operatortest.Of(1, "a", int64(1)), operatortest.Of(2, "a", int64(2)))
	r.collect()
	close(r.held[0].release)
	for r.awaiter.suspended > 0 { // more than once only if the response takes longer than DrainTimeout
		s, err := r.Barrier(element.Barrier{Actions: element.Checkpoint | element.Final})
		if err != nil {
			t.Fatal(err)
		}
		s.Keyed.Release()
	}
	if len(r.rows[0]) != 1 || r.Status().Pending != 1 || r.awaiter.calls.Flying() != 0 {
		t.Errorf("%d rows completed and %d wait, with %d requests; want 1, 1 and 0", len(r.rows[0]), r.Status().Pending, r.awaiter.calls.Flying())
	}
}

func TestWaitingRowsKeepTheirColumnsAcrossRevisions(t *testing.T) {
	old := openAwaiting(t, plan{function: "cached", inputs: []string{"extra:bool,n:int64,k:utf8"}})
	old.send(0, operatortest.Of(1, true, int64(21), "a"))
	segment := old.barrier()
	r := openAwaiting(t, plan{function: "cached", segments: [][]state.Entry{segment}})
	if held := r.respond(0); held.text != "/token 21" || len(r.rows[0]) != 1 {
		t.Errorf("request %q, output %v", held.text, r.rows[0])
	}

	for i := range segment {
		if segment[i].State == queueState {
			segment[i].Value = []byte(strings.ReplaceAll(string(segment[i].Value), ",n:int64", ",m:int64"))
		}
	}
	_, err := tryOpen(t, plan{function: "cached", segments: [][]state.Entry{segment}, endpoints: r.config.Endpoints, deps: r.deps})
	if err == nil || !strings.Contains(err.Error(), "requires column n") {
		t.Errorf("restoring rows without a required column: %v", err)
	}
}
