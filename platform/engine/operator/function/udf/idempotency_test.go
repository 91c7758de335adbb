package udf

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
)

// partitionRow is a number from a partition. A negative partition means that the row has no origin.
type partitionRow struct {
	partition int32
	n         int64
}

func (p partitionRow) batch(s *schema.Schema) *batch.Batch {
	b := operatortest.Batch(nil, s, []operatortest.Row{operatortest.Of(batch.NoTime, []any{p.n, true}[:len(s.Fields)]...)})
	if p.partition >= 0 {
		b.MakeOrigin("numbers", p.partition)
	}
	return b
}

// checkInterleavings compares the keys of two orders of the same rows. run restores an operator, processes one row, and
// returns the row's key and a checkpoint.
func checkInterleavings(t *testing.T, run func(partitionRow, [][]state.Entry) (string, []state.Entry)) {
	keys := func(rows []partitionRow) (out []string) {
		var segments [][]state.Entry
		for _, row := range rows {
			key, segment := run(row, segments)
			out, segments = append(out, key), append(segments, segment)
		}
		slices.Sort(out)
		return slices.Compact(out)
	}
	first := keys([]partitionRow{{0, 1}, {0, 1}, {1, 1}, {1, 2}, {-1, 1}, {-1, 1}, {-1, 2}})
	second := keys([]partitionRow{{-1, 2}, {1, 1}, {0, 1}, {-1, 1}, {1, 2}, {-1, 1}, {0, 1}})
	if len(first) != 7 || !slices.Equal(first, second) {
		t.Errorf("got the keys %q and %q, want the same 7", first, second)
	}
}

func TestUnkeyedIdempotencyKeysDoNotDependOnHowPartitionsInterleave(t *testing.T) {
	checkInterleavings(t, func(row partitionRow, segments [][]state.Entry) (string, []state.Entry) {
		r := openAwaiting(t, plan{function: "doubled", segments: segments})
		defer r.close()
		if err := r.Process(0, row.batch(r.inputs[0])); err != nil {
			t.Fatal(err)
		}
		r.respondToAll()
		return r.received[0].idempotencyKey, r.barrier()
	})
}

func TestSQLIdempotencyKeysDoNotDependOnHowPartitionsInterleave(t *testing.T) {
	keys := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		_, _ = fmt.Fprint(w, 2)
	}))
	defer server.Close()
	checkInterleavings(t, func(row partitionRow, segments [][]state.Entry) (string, []state.Entry) {
		r := openAwaitCalcAt(t, false, server.URL, endpoint.Env{Dial: new(net.Dialer).DialContext}, segments...)
		defer r.Close()
		if err := r.Operator.Process(0, row.batch(schema.MustParse("n:int64,all:bool"))); err != nil {
			t.Fatal(err)
		}
		waitForRows(t, r, 1)
		return <-keys + <-keys, r.Barrier()
	})
}

func TestIdempotencyKeysDoNotDependOnWhenWatermarksArrive(t *testing.T) {
	keys := func(events ...sessionEvent) map[string]string {
		r := openAwaiting(t, plan{function: "sessions"})
		defer r.close()
		for _, e := range events {
			r.play(e)
			r.respondToAll()
		}
		byRequest := map[string]string{}
		for _, held := range r.received {
			byRequest[held.text] = held.idempotencyKey
		}
		return byRequest
	}
	first, second, end := sessionEvent{key: "a", n: 0, time: 100}, sessionEvent{key: "a", n: 7, time: 200}, sessionEvent{time: 300}
	early, late := keys(first, sessionEvent{time: 150}, second, end), keys(first, second, end)
	if len(early) != 6 || len(late) != 5 { // the first timer fires only if the watermark is early
		t.Fatalf("requests %v and %v, want 6 and 5", early, late)
	}
	for request, key := range late {
		if early[request] != key {
			t.Errorf("%s has the keys %s and %s", request, early[request], key)
		}
	}
}

func TestATimerThatFiresAgainGetsANewSequenceNumber(t *testing.T) {
	var counters causeCounters
	seen := map[[2]int64]bool{}
	for _, at := range []int64{-1, 0, 0, 5, 5, 9, 5, 9, 9} {
		id := [2]int64{at, int64(counters.next(&cause{Time: at}))}
		if seen[id] {
			t.Errorf("time and sequence number %v occur twice", id)
		}
		seen[id] = true
	}
}

func ignoredRequests() *operator.CheckpointControl {
	return &operator.CheckpointControl{Requested: func(operator.CheckpointRequest) {}}
}

// The first attempt is killed before its commit, and the second after the server has processed all requests. Each
// attempt starts in a later hour, and receives the rows in another order.
func TestEachRequestHasOneIdempotencyKeyAcrossKills(t *testing.T) {
	for function, requestsPerRow := range map[string]int{"sessions": 2, "doubled": 1} {
		keys, requests := map[string]bool{}, 0
		var segments [][]state.Entry
		for attempt, rows := range [][]int64{{1, 7, 7}, {7, 7, 1}, nil} {
			r := openAwaiting(t, plan{function: function, segments: segments, checkpoints: ignoredRequests()})
			r.now += int64(attempt) * 2 * time.Hour.Microseconds()
			for _, n := range rows {
				if function == "sessions" {
					r.send(0, operatortest.Of(100, "a", n))
				} else if err := r.Process(0, partitionRow{0, n}.batch(r.inputs[0])); err != nil {
					t.Fatal(err)
				}
			}
			if segment := r.barrier(); attempt == 1 {
				segments = append(segments, segment)
				r.Committed(operator.Commit{Checkpoint: 1})
			}
			r.wake()
			r.respondToAll()
			for _, held := range r.received {
				keys[held.idempotencyKey] = true
				requests++
			}
			r.close()
		}
		if want := 3 * requestsPerRow; len(keys) != want || requests != 2*want {
			t.Errorf("%s: %d requests with %d keys, want %d with %d", function, requests, len(keys), 2*want, want)
		}
	}
}

func TestRequestsWaitOnlyIfTheirKeysCanChange(t *testing.T) {
	for name, c := range map[string]struct {
		plan      plan
		partition int32
		sent      int
	}{"repeatable": {plan{repeatableInput: true}, 0, 1}, "no origin": {plan{repeatableInput: true}, -1, 0}, "disabled": {plan{sendUncommitted: true}, -1, 1}} {
		c.plan.function, c.plan.checkpoints = "doubled", ignoredRequests()
		r := openAwaiting(t, c.plan)
		if err := r.Process(0, partitionRow{c.partition, 1}.batch(r.inputs[0])); err != nil {
			t.Fatal(err)
		}
		r.respondToAll()
		// A held request neither delays a planned restart nor starts during it.
		s, err := r.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint | element.Final})
		if err != nil {
			t.Fatal(err)
		}
		s.Keyed.Release()
		r.Committed(operator.Commit{Checkpoint: 1})
		r.wake()
		if r.respondToAll(); len(r.received) != c.sent {
			t.Errorf("%s: %d requests, want %d", name, len(r.received), c.sent)
		}
		r.close()
	}
}

func TestEachSQLRequestHasOneIdempotencyKeyAcrossKills(t *testing.T) {
	received := make(chan string, 9)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received <- r.Header.Get("Idempotency-Key")
		_, _ = fmt.Fprint(w, 2)
	}))
	result := calc.Column{Name: "result", Value: doubled(expr.Column("n", sqltype.Of(sqltype.BigInt)))}
	spec := calcSpec(doublingCalc(server.URL, false, result), false, endpoint.Env{Dial: new(net.Dialer).DialContext})
	var segments [][]state.Entry
	for attempt, rows := range [][]int64{{1, 7, 7}, {7, 7, 1}, nil} {
		urgent := make(chan bool, 2)
		spec.Checkpoints = &operator.CheckpointControl{Requested: func(r operator.CheckpointRequest) { urgent <- r.Urgent }}
		r := operatortest.Open(t, spec, operatortest.KeepRows, segments...)
		for _, n := range rows {
			if err := r.Operator.Process(0, partitionRow{0, n}.batch(spec.Inputs[0].Schema)); err != nil {
				t.Fatal(err)
			}
		}
		if attempt == 1 {
			segments = append(segments, r.Barrier())
			r.Operator.(operator.CommitListener).Committed(operator.Commit{Checkpoint: 1})
		}
		if attempt > 0 {
			finishRows(t, r)
		} else if first, second := <-urgent, <-urgent; first || !second {
			t.Error("expected a regular checkpoint request, and then an urgent one")
		}
		r.Close()
	}
	server.Close()
	requests, keys := len(received), map[string]bool{}
	for range requests {
		keys[<-received] = true
	}
	if requests != 6 || len(keys) != 3 {
		t.Errorf("%d requests with %d keys, want 6 with 3", requests, len(keys))
	}
}
