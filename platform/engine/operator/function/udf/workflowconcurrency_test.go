package udf

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/record/functions"
)

const expiredSignal = "script rejected: no handler has awaited the signal for seven days"

// stepWithKills does the next piece of work twice: the stage is killed before its checkpoint, and then after it.
func (s *stage) stepWithKills() (more bool) {
	for _, commits := range []bool{false, true} {
		for more = s.step(); s.flying() > 0 || s.script.Status().Pending > 0 && commits; {
			s.step()
		}
		if commits {
			s.checkpoint()
		}
		s.restart()
	}
	return more
}

// branchModel returns the reports of one branch. Times are in seconds, and no two inputs or timers share one.
func branchModel(branch int, steps string, signals []int, cancel int) (reports []string) {
	now := 0
	for i, step := range steps {
		end, result := now, ""
		switch {
		case step == 's' && len(signals) > 0 && signals[0] < now+180:
			end, result = max(now, signals[0]), fmt.Sprint(signals[0])
		case step == 's':
			end += 180
		case step <= '9':
			end += 60 * int(step-'0')
		}
		if now < cancel && cancel < end {
			end, result = cancel, "canceled"
		} else if result != "" {
			signals = signals[1:]
		}
		now, reports = end, append(reports, fmt.Sprintf("a: %d.%d %s@%d", branch, i, result, end))
	}
	return reports
}

// randomBranches returns the inputs of a workflow with concurrent branches, and the reports that the model expects.
func randomBranches(r *rand.Rand) (program string, inputs []stageInput, want []string) {
	var signals []int
	for second := range r.IntN(12) {
		signals = append(signals, 60*r.IntN(20)+1+second)
	}
	slices.Sort(signals)
	cancel := 60*r.IntN(30) + 30
	times, parts := append([]int{cancel}, signals...), make([]string, 1+r.IntN(4))
	for b := range parts {
		for range 1 + r.IntN(14) {
			parts[b] += string("pc125sss"[r.IntN(8-3*min(b, 1))]) // only the first branch awaits signals
		}
		want = append(want, branchModel(b, parts[b], signals, cancel)...)
	}
	unread := len(signals)
	for _, report := range want {
		if !strings.Contains(report, " @") && !strings.Contains(report, "canceled") {
			unread--
		}
		at, _ := strconv.Atoi(report[strings.IndexByte(report, '@')+1:])
		times = append(times, at)
	}
	program, now := strings.Join(parts, "|"), 0
	command := []string{"branches", "within"}[r.IntN(2)]
	if command == "within" && strings.Contains(fmt.Sprint(want), "canceled") {
		want = append(want, "a: the race was canceled")
	}
	inputs = append(inputs, commands("a", command+" "+program))
	for _, at := range slices.Compact(slices.Sorted(slices.Values(times))) {
		if inputs, now = append(inputs, wait(time.Duration(at-now)*time.Second)), at; at == cancel {
			inputs = append(inputs, control("a", functions.CancelCommand))
		} else if slices.Contains(signals, at) {
			inputs = append(inputs, signal("a", fmt.Sprint(at)))
		}
	}
	want = append(want, slices.Repeat([]string{expiredSignal}, unread)...)
	return program, append(inputs, wait(workflow.SignalRetention)), append(want, "a: "+command)
}

func TestRandomConcurrentWorkflowsMatchAModel(t *testing.T) {
	seed := testseed.Next(t)
	for run := range uint64(testseed.Size(4, 12)) {
		program, inputs, want := randomBranches(rand.New(rand.NewPCG(seed, run)))
		for mode, name := range []string{"default", "resident", "evicted", "killed"} {
			t.Run(fmt.Sprint(run, name), func(t *testing.T) {
				s := newStage(t, inputs...)
				s.residency = Residency(mode % 3)
				server := s.servePayments()
				for more := name == "killed"; more; {
					more = s.stepWithKills()
				}
				s.run()
				slices.Sort(s.reports)
				s.expect(slices.Sorted(slices.Values(want))...)
				s.expectNoHandlers()
				server.expectOnce(t, strings.Count(program, "p"))
			})
		}
	}
}

func (p *paymentServer) expectOnce(t *testing.T, paths int) {
	t.Helper()
	p.Lock()
	defer p.Unlock()
	for path, requests := range p.received {
		if len(requests) != 1 {
			t.Errorf("%s has received %q", path, requests)
		}
	}
	if len(p.confirmed) != paths {
		t.Errorf("%d requests are confirmed, want %d", len(p.confirmed), paths)
	}
}

func TestARetryRepeatsTheFailedStepOfOneBranch(t *testing.T) {
	s := newStage(t)
	server := s.servePayments()
	server.setDown(true)
	s.run(commands("a", "post;branches pc|1c1"), wait(time.Minute), wait(time.Minute))
	server.setDown(false)
	s.reports = s.reports[1:] // the handler has tolerated the first failure
	s.run(retry("a", functions.WorkflowRetry{}))
	s.expect("a: 1.0 @60", "a: 1.1 @60", "a: 1.2 @120", "a: 0.0 @120", "a: 0.1 @120", "a: branches")
	server.expectOnce(t, 1)
}

// "runs" reports a global counter, so a replay on the same instance would diverge.
func TestAStepOfALongHandlerNeitherReplaysNorRewritesItsHistory(t *testing.T) {
	s := newStage(t, commands("a", "branches "+strings.Repeat("c", 2000)+";runs;signal;signal;signal"))
	s.run()
	s.checkpoint()
	before := len(s.segments[0])
	s.run(signal("a", "x"))
	s.checkpoint()
	written := 0
	for _, e := range s.segments[0][before:] {
		written += len(e.Value)
	}
	if status := s.status(); status.Failure != "" || status.Steps != 2002 || written > 8<<10 {
		t.Errorf("a step has written %d bytes, and the status is %+v", written, status)
	}
}

func TestALongReplayYieldsToBarriers(t *testing.T) {
	s := newStage(t, commands("a", "branches "+strings.Repeat("c", 200)+";signal;signal"))
	s.run()
	s.reports, s.tick = nil, time.Millisecond
	s.checkpoint()
	s.restart()
	s.must(s.deliver(signal("a", "1").row(), signal("a", "2").row(), commands("b", "say first").row()))
	s.expect("b: say first")
	s.checkpoint()
	s.restart()
	s.run()
	s.expect("b: say first", "a: signal 1", "a: signal 2")
	s.expectNoHandlers()
}

func TestResidentHandlersStayWithinTheirMemory(t *testing.T) {
	const limit = 64 << 20
	s := newStage(t)
	s.memory, s.residency = memory.NewRoot(limit), ResidentAlways
	s.restart()
	for i := range 50 {
		s.run(commands(fmt.Sprint(i), "bank x;sleep 1s"))
	}
	if n := len(s.script.mode.(*workflowHost).residents.byJournal); n == 0 || n*residentBytes > limit {
		t.Errorf("%d handlers are resident", n)
	}
	s.run(wait(time.Second))
	s.expectNoHandlers()
	if s.restart(); s.memory.Used() != 0 {
		t.Errorf("%d bytes remain reserved", s.memory.Used())
	}
}

func TestATrapAffectsOnlyItsOwnResidentHandler(t *testing.T) {
	s := newStage(t)
	s.residency, s.timeout, s.tick = ResidentAlways, CallTimeout, time.Millisecond
	s.restart()
	s.run(commands("b", "runs;signal"), commands("a", "fan "+strings.Repeat("x", 100)+";spin"), signal("b", "go"))
	s.expect("b: runs 1", "b: signal go")
	if status := s.status(); !strings.Contains(status.Failure, "call_timeout") || status.Steps != 100 {
		t.Errorf("the status is %+v", status)
	}
}

func TestAFullEndpointQueueSpillsToKeyedState(t *testing.T) {
	const requests = workflow.MaxQueuedRequests + 500
	s := newStage(t, commands("a", fmt.Sprint("posts ", requests)))
	server := s.servePayments()
	s.step()
	s.checkpoint()
	if s.restart(); s.script.Status().Pending != workflow.MaxQueuedRequests || s.script.Status().Full {
		t.Fatalf("the status is %+v", s.script.Status())
	}
	s.run(wait(time.Second))
	s.expectNoHandlers()
	server.expectOnce(t, requests)
}

func TestARetriedRequestPrecedesADeadlineThatPassedDuringThePause(t *testing.T) {
	s := newStage(t)
	server := s.servePayments()
	server.setDown(true)
	s.run(commands("a", "deadline"), wait(2*time.Hour))
	server.setDown(false)
	s.must(s.deliver(retry("a", functions.WorkflowRetry{}).row()))
	s.must(s.script.Timers(s.now))
	s.run()
	s.expect("a: deadline")
}
