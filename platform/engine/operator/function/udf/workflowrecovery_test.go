package udf

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/record/functions"
)

func numberSignal(id, text string) stageInput { return stageInput{id, "test/number", text, 0} }

func retry(id string, r functions.WorkflowRetry) stageInput { return control(id, string(r.Command())) }

// paymentServer records the distinct idempotency keys and bodies of each path.
type paymentServer struct {
	sync.Mutex
	down      bool
	received  map[string][]string
	confirmed map[string]bool
}

func (p *paymentServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	p.Lock()
	defer p.Unlock()
	if request := r.Header.Get("Idempotency-Key") + " " + string(body); !slices.Contains(p.received[r.URL.Path], request) {
		p.received[r.URL.Path] = append(p.received[r.URL.Path], request)
	}
	if p.down {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		p.confirmed[r.URL.Path] = true
	}
}

func (p *paymentServer) setDown(down bool) {
	p.Lock()
	defer p.Unlock()
	p.down = down
}

func (s *stage) serve(h http.Handler) {
	server := httptest.NewServer(h)
	s.t.Cleanup(server.Close)
	s.server = server.URL
	s.restart()
}

func (s *stage) servePayments() *paymentServer {
	p := &paymentServer{received: map[string][]string{}, confirmed: map[string]bool{}}
	s.serve(p)
	return p
}

func TestRandomSagasCompleteOrAreUndone(t *testing.T) {
	seed := testseed.Next(t)
	for run := range uint64(testseed.Size(12, 40)) {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			r, sagas := rand.New(rand.NewPCG(seed, run)), map[string]string{}
			var starts, events, repairs []stageInput
			for _, id := range []string{"a", "b", "c", "d"} {
				for range 1 + r.IntN(1+r.IntN(30)) {
					sagas[id] += string("pppsz"[r.IntN(5)])
				}
				starts = append(starts, commands(id, "saga "+sagas[id]))
				repair := []stageInput{retry(id, functions.WorkflowRetry{}), numberSignal(id, "1"), wait(time.Minute)}
				events = slices.Concat(events, slices.Repeat(repair, 6), []stageInput{numberSignal(id, "{")},
					slices.Repeat([]stageInput{control(id, functions.CancelCommand)}, r.IntN(3)))
				repairs = append(repairs, slices.Repeat(repair, len(sagas[id]))...)
			}
			r.Shuffle(len(events), func(i, k int) { events[i], events[k] = events[k], events[i] })
			s := newStage(t, slices.Concat(starts, events)...)
			s.residency, s.tick = Residency(run%3), time.Duration(run%5)*2*time.Millisecond
			server := s.servePayments()
			for len(s.inputs) > 0 {
				switch n := r.IntN(40); {
				case n == 0:
					s.restart()
				case n < 3:
					server.setDown(r.IntN(3) == 0)
				case n < 6:
					s.checkpoint()
				case n < 16:
					s.input()
				case run%4 == 3:
					s.stepWithKills()
				default:
					s.step()
				}
			}
			server.setDown(false)
			s.run(append(repairs, wait(workflow.SignalRetention))...)
			s.expectNoHandlers()
			checkSagas(t, sagas, s.reports, server)
		})
	}
}

// checkSagas is the model: each request has one key and body, and either all are confirmed or all received ones are undone.
func checkSagas(t *testing.T, sagas map[string]string, reports []string, server *paymentServer) {
	t.Helper()
	server.Lock()
	defer server.Unlock()
	outcomes := slices.DeleteFunc(reports, func(r string) bool {
		return r == expiredSignal || strings.HasPrefix(r, "script rejected: invalid signal")
	})
	if len(outcomes) != len(sagas) || slices.ContainsFunc(outcomes, func(r string) bool {
		return !strings.HasSuffix(r, ": saga") && !strings.HasPrefix(r, "script rejected: "+functions.CanceledReason)
	}) {
		t.Errorf("the outcomes are %q", outcomes)
	}
	for id, steps := range sagas {
		completed := slices.Contains(outcomes, id+": saga")
		for i, step := range steps {
			do, undo := fmt.Sprintf("/%s/do/%d", id, i), fmt.Sprintf("/%s/undo/%d", id, i)
			done, undone := len(server.received[do]), len(server.received[undo])
			if done > 1 || undone > 1 || completed && (undone > 0 || server.confirmed[do] != (step == 'p')) || !completed && done > 0 && !server.confirmed[undo] {
				t.Errorf("step %d of %s (%s, completed: %v) was done %d times and undone %d times", i, id, steps, completed, done, undone)
			}
		}
	}
}

func TestAPausedHandlerIsRepaired(t *testing.T) {
	s := newStage(t)
	server := s.servePayments()
	server.setDown(true)
	s.run(commands("a", "bank charge;need post;bug"), commands("a", "say next"), commands("b", "say unaffected"))
	if status := s.status(); !strings.Contains(status.Failure, "503") || status.Steps != 2 || status.Queued != 1 {
		t.Fatalf("the status is %+v", status)
	}
	s.checkpoint()
	s.module = goModuleVersion2
	s.restart()
	server.setDown(false)
	for keys, r := range []functions.WorkflowRetry{{}, {FromStep: 2}} {
		if s.run(retry("a", r)); s.status().Failure != "a bug" || len(server.received["/a"]) != keys+1 {
			t.Fatalf("after %+v, the status is %+v and the server has %v", r, s.status(), server.received)
		}
	}
	s.run(retry("a", functions.WorkflowRetry{LatestCode: true}))
	s.expect("a: bank charge #1", "b: say unaffected", "a: post", "a: bug", "a: say next")
	s.expectNoHandlers()
}

func TestACanceledRequestReportsItsEffect(t *testing.T) {
	for _, effect := range []string{"not_sent", "completed", "unknown"} {
		s, arrived, respond := newStage(t, commands("a", "post;bank refund")), make(chan bool, 1), make(chan bool)
		s.serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			arrived <- true
			<-respond
		}))
		if s.step(); effect != "not_sent" {
			s.step()
			<-arrived
		}
		s.must(s.deliver(control("a", functions.CancelCommand).row()))
		if effect == "unknown" {
			s.checkpoint()
			s.restart()
		}
		close(respond)
		s.run()
		if len(s.reports) != 2 || !strings.HasSuffix(s.reports[0], "(effect: "+effect+")") || s.reports[1] != "a: bank refund #1" || len(arrived) > 0 {
			t.Errorf("%s: got %q and %d further requests", effect, s.reports, len(arrived))
		}
	}
}

func TestAnUncaughtCancellationOfACompletedRequestReachesTheNextStep(t *testing.T) {
	s := newStage(t, commands("a", "need post;signal"))
	s.step()
	s.step()
	s.must(s.deliver(control("a", functions.CancelCommand).row()))
	s.run()
	s.expect("a: post", "a: signal signal test/signal: the workflow was canceled")
}

func TestRecoverableSteps(t *testing.T) {
	cancel := control("a", functions.CancelCommand)
	const canceledCall = "a: call call to test/script/b: the workflow was canceled (effect: unknown)"
	for name, c := range map[string]struct {
		inputs []stageInput
		want   []string
	}{
		"a cancellation is delivered once": {
			[]stageInput{commands("a", "signal;signal"), cancel, cancel, signal("a", "go")},
			[]string{"a: signal signal test/signal: the workflow was canceled", "a: signal go"},
		},
		"a cancellation reaches a child": {
			[]stageInput{commands("a", "call b signal"), cancel},
			[]string{canceledCall, "b: signal signal test/signal: the workflow was canceled"},
		},
		"a canceled call leaves the child's mailbox": {
			[]stageInput{commands("b", "signal"), commands("a", "call b say unreachable"), cancel, signal("b", "go")},
			[]string{canceledCall, "b: signal go"},
		},
		"an invalid signal keeps the timeout": {
			[]stageInput{commands("a", "number 2h"), wait(time.Hour), numberSignal("a", "{"), wait(time.Hour)},
			[]string{"script rejected: invalid signal: read a message of type test/number: unexpected end of JSON input", "a: number signal test/number: timed out"},
		},
		"a call advances the clock": {
			[]stageInput{commands("a", "bank later;elapsed"), wait(time.Minute)},
			[]string{"a: bank late", "a: elapsed 1m0s 1m0s"},
		},
		"a fan-out of 10,000": {
			[]stageInput{commands("a", "fan "+strings.Repeat("x", 10_000))},
			[]string{"a: fan x #10000"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.run(c.inputs...)
			s.expect(c.want...)
			s.expectNoHandlers()
		})
	}
}
