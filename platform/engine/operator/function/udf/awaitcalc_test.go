package udf

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
)

// openQuadrupling opens the calc doubled(doubled(n)). Its endpoint calls before with each number that it doubles.
func openQuadrupling(t *testing.T, before func(n int), segments ...[]state.Entry) *operatortest.Run {
	return openAwaitCalc(t, false, func(n int) int { before(n); return 2 * n }, segments...)
}

// openAwaitCalc opens the calc doubled(doubled(n)), whose endpoint is the function respond.
func openAwaitCalc(t *testing.T, changelog bool, respond func(n int) int, segments ...[]state.Entry) *operatortest.Run {
	return openAwaitCalcAt(t, changelog, "http://api.test", endpoint.Env{Stub: func(r *endpoint.Request) (endpoint.Response, bool, error) {
		n, err := strconv.Atoi(string(r.Body))
		return endpoint.Response{Status: http.StatusOK, Body: fmt.Append(nil, respond(n))}, true, err
	}}, segments...)
}

func openAwaitCalcAt(t *testing.T, changelog bool, url string, env endpoint.Env, segments ...[]state.Entry) *operatortest.Run {
	result := calc.Column{Name: "result", Value: doubled(doubled(expr.Column("n", sqltype.Of(sqltype.BigInt))))}
	return openCalc(t, doublingCalc(url, false, result), changelog, env, segments...)
}

func doubled(n *expr.Node) *expr.Node {
	return &expr.Node{Op: expr.OpCall, Name: "m#doubled", Varies: true, Type: n.Type, Args: []*expr.Node{n}}
}

func doublingCalc(url string, separateCalls bool, columns ...calc.Column) CalcConfig {
	return CalcConfig{
		Config: calc.Config{Columns: columns},
		Functions: map[string]Config{"m#doubled": {
			Module: goModule, Function: "doubled", CallTimeoutMs: time.Minute.Milliseconds(), Endpoints: map[string]endpoint.Config{"api": {URL: url}},
			SeparateCalls: separateCalls,
		}},
	}
}

func openCalc(t *testing.T, c CalcConfig, changelog bool, env endpoint.Env, segments ...[]state.Entry) *operatortest.Run {
	return operatortest.Open(t, calcSpec(c, changelog, env), operatortest.KeepRows, segments...)
}

func calcSpec(c CalcConfig, changelog bool, env endpoint.Env) operatortest.Spec {
	deps := Deps{Modules: &shared, Endpoints: func(context.Context) endpoint.Env { return env }}
	return operatortest.Spec{
		Plan: func(_ json.RawMessage, in []native.Input, key []string) (native.Plan, error) {
			p, err := c.Plan(in[0], func(*expr.Node) (expr.Callee, error) { return nil, nil })
			return PlanAwaitCalc(p, c, in[0], key), err
		},
		New: func() operator.Operator { return NewAwaitCalc(deps) }, Key: []string{"all"}, DeadLetters: true,
		Inputs: []native.Input{{Schema: schema.MustParse("n:int64,all:bool"), Changelog: changelog}},
	}
}

func waitForRows(t *testing.T, r *operatortest.Run, n int) {
	for len(r.Rows) < n {
		runtime.Gosched()
		if err := r.Operator.(*rowqueue.Operator).Woken(); err != nil {
			t.Fatal(err)
		}
	}
}

func finishRows(t *testing.T, r *operatortest.Run) {
	for o := r.Operator.(*rowqueue.Operator); o.Status().Unfinished; runtime.Gosched() {
		if err := o.Woken(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAwaitingCalcKeepsItsOrderThroughAKillAtEveryRequest(t *testing.T) {
	for i, held := range []int{1, 2, 10, 20, 100, 200} {
		killed := make(chan struct{})
		first := openQuadrupling(t, func(n int) {
			if n == held {
				<-killed
			}
		})
		for _, n := range []int64{1, 10, -1, 100} {
			first.Process(0, operatortest.Of(n, n, true))
		}
		waitForRows(t, first, i/2)
		segment := first.Barrier()
		close(killed)
		first.Close()

		second := openQuadrupling(t, func(n int) {
			if n <= held/5 {
				t.Errorf("kill at %d: the request for %d was repeated after its row was committed", held, n)
			}
		}, segment)
		waitForRows(t, second, 3-len(first.Rows))
		second.Close()
		var got []any
		for _, r := range []*operatortest.Run{first, second} {
			for _, row := range r.Rows {
				got = append(got, row.Values[0])
			}
		}
		if refused := len(first.Refused) + len(second.Refused); fmt.Sprint(got) != "[4 40 400]" || refused != 1 {
			t.Errorf("kill at %d: got %v and %d dead letters", held, got, refused)
		}
	}
}

func TestAwaitingCalcRepeatsOnlyTheIdempotencyKeysOfRepeatedRequests(t *testing.T) {
	keys := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		_, _ = fmt.Fprint(w, 2)
	}))
	defer server.Close()
	run := func(segments ...[]state.Entry) ([2]string, []state.Entry) {
		r := openAwaitCalcAt(t, false, server.URL, endpoint.Env{Dial: new(net.Dialer).DialContext}, segments...)
		defer r.Close()
		r.Process(0, operatortest.Of(1, int64(1), true))
		waitForRows(t, r, 1)
		return [2]string{<-keys, <-keys}, r.Barrier()
	}
	first, segment := run()
	repeated, _ := run()
	next, _ := run(segment)
	if first != repeated || first[0] == first[1] || next[0] == first[0] {
		t.Errorf("the row has the keys %q, its repetition %q, and an equal row %q", first, repeated, next)
	}
}

func TestAwaitingCalcRetractsStoredResultsThroughAKillAfterEveryRow(t *testing.T) {
	row := func(kind batch.Kind, n int64) operatortest.Row { return operatortest.Of(0, n, true).As(kind) }
	steps := [][]operatortest.Row{
		{row(batch.Insert, 1)}, {row(batch.Insert, 1)}, {row(batch.Insert, -1)}, // which fails
		{row(batch.UpdateBefore, 1), row(batch.UpdateAfter, 2)},
		{row(batch.Delete, -1)}, {row(batch.Delete, 1)}, {row(batch.Insert, 3)}, {row(batch.Delete, 2)},
	}
	for kill := range steps {
		var requests atomic.Int64
		respond := func(int) int { return int(requests.Add(1)) } // never the same result twice
		first := openAwaitCalc(t, true, respond)
		for _, rows := range steps[:kill] {
			first.Process(0, rows...)
		}
		finishRows(t, first)
		first.Process(0, steps[kill]...)
		if n := len(first.Rows); n > 0 && first.Rows[n-1].Kind == batch.UpdateBefore {
			t.Errorf("kill at %d: the checkpoint has half of an update", kill)
		}
		segment := first.Barrier()
		first.Close()

		second := openAwaitCalc(t, true, respond, segment)
		for _, rows := range steps[kill+1:] {
			second.Process(0, rows...)
		}
		finishRows(t, second)
		second.Close()
		all := append(first.Rows, second.Rows...)
		if left := operatortest.Materialise(t, all); len(all) != 7 || len(left) != 1 || len(first.Refused)+len(second.Refused) != 1 {
			t.Errorf("kill at %d: got %v, and the dead letters %v and %v", kill, all, first.Refused, second.Refused)
		}
		if n := requests.Load(); n > 4*2+1 { // two for each added row, and one that the kill interrupts
			t.Errorf("kill at %d: %d requests", kill, n)
		}
	}
}

func TestAwaitingCalcGivesEachRowItsOwnResultAndRetriesAnUnchangedRow(t *testing.T) {
	row := func(kind batch.Kind) operatortest.Row { return operatortest.Of(0, int64(1), true).As(kind) }
	insert, remove := []operatortest.Row{row(batch.Insert)}, []operatortest.Row{row(batch.Delete)}
	unchanged := []operatortest.Row{row(batch.UpdateBefore), row(batch.UpdateAfter)}
	var requests atomic.Int64
	env := endpoint.Env{Stub: func(*endpoint.Request) (endpoint.Response, bool, error) {
		n := requests.Add(1)
		if n == 1 {
			return endpoint.Response{Error: "unavailable"}, true, nil
		}
		return endpoint.Response{Status: http.StatusOK, Body: fmt.Append(nil, n)}, true, nil
	}}
	var segments [][]state.Entry
	for i, step := range []struct {
		rows []operatortest.Row
		want string
	}{
		{insert, "[]"}, {insert, "[3]"}, {insert, "[5]"}, // the first fails, and each other row takes two requests
		{unchanged, "[5 5]"}, {remove, "[5]"}, {remove, "[3]"},
		{unchanged, "[7]"}, // which retries the first
		{slices.Concat(remove, insert, unchanged), "[7 9 9 9]"}, {remove, "[9]"},
		{remove, "[]"}, // which matches no row
	} {
		r := openAwaitCalcAt(t, true, "http://api.test", env, segments...) // a restart after every step
		r.Process(0, step.rows...)
		finishRows(t, r)
		segments = append(segments, r.Barrier())
		r.Close()
		if wantsRefusal := step.want == "[]"; wantsRefusal != (len(r.Refused) == 1) {
			t.Errorf("step %d: got the dead letters %v", i, r.Refused)
		}
		var got []any
		for _, out := range r.Rows {
			got = append(got, out.Values[0])
		}
		if fmt.Sprint(got) != step.want {
			t.Errorf("step %d: got %v, want %s", i, got, step.want)
		}
	}
}

func TestAwaitingCalcSharesEqualCallsUnlessTheyAreNotDeterministic(t *testing.T) {
	call := doubled(expr.Column("n", sqltype.Of(sqltype.BigInt)))
	for separate, want := range map[bool]string{false: "[1 1]", true: "[1 2]"} {
		var requests atomic.Int64
		env := endpoint.Env{Stub: func(*endpoint.Request) (endpoint.Response, bool, error) {
			return endpoint.Response{Status: http.StatusOK, Body: fmt.Append(nil, requests.Add(1))}, true, nil
		}}
		c := doublingCalc("http://api.test", separate, calc.Column{Name: "a", Value: call}, calc.Column{Name: "b", Value: call})
		r := openCalc(t, c, false, env)
		r.Process(0, operatortest.Of(0, int64(1), true))
		finishRows(t, r)
		r.Close()
		if got := fmt.Sprint(r.Rows[0].Values); got != want {
			t.Errorf("separate calls %t: got %s, want %s", separate, got, want)
		}
	}
}
