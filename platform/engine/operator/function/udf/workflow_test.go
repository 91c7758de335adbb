package udf

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/functions"
)

func TestWorkflowSurvivesAKillAtEveryStep(t *testing.T) {
	alive(t)
	inputs := []stageInput{
		commands("a", "count;bank charge;post;signal 72h;sleep 1m;elapsed;count"),
		commands("a", "count;both"), // waits in the mailbox
		signal("b", "early"),
		commands("b", "call c bank later;signal;signal 1h;say x;say x;must"),
		query("a"),
		wait(time.Minute),
		signal("a", "approved"),
		wait(time.Minute),
		wait(time.Hour),
		control("b", functions.CancelCommand),
		query("a"),
	}
	want := []string{
		"a: count 1 in version 1", "a: bank charge #1", "a: post",
		"a: query 0",
		"c: bank late", "b: call done", "b: signal early",
		"a: signal approved",
		"a: sleep", "a: elapsed 2m0s 2m0s", "a: count 2 in version 1", "a: count 3 in version 1", "a: both first #2 second #3",
		"b: signal signal test/signal: timed out", "b: say x", "b: say x",
		"script rejected: the handler was canceled: signal test/signal: the workflow was canceled",
		"a: query 3",
	}
	s := newStage(t, inputs...)
	steps := s.run()
	s.expect(want...)
	for checkpoint := range steps {
		for _, lost := range []int{0, 1, 3} {
			t.Run(fmt.Sprintf("checkpoint at %d, kill %d later", checkpoint, lost), func(t *testing.T) {
				s := newStage(t, inputs...)
				for i := 0; i < checkpoint+lost && s.step(); i++ {
					if i+1 == checkpoint {
						s.checkpoint()
					}
				}
				s.restart()
				s.run()
				s.expect(want...)
				if len(s.requests) != 1 { // its body is random, so a request that was sent before its checkpoint differs
					t.Errorf("the endpoint received %v", s.requests)
				}
				s.expectNoHandlers()
			})
		}
	}
}

func TestWorkflowRequestsWaitForACheckpointUnlessTheEndpointOptsOut(t *testing.T) {
	for optOut, checkpoints := range map[bool]uint64{false: 1, true: 0} {
		s := newStage(t)
		s.sendUncommitted = optOut
		s.restart()
		s.run(commands("a", "post"))
		s.expect("a: post")
		if s.id != checkpoints || len(s.requests) != 1 {
			t.Errorf("opt out %v: sent %v after %d checkpoints, want one request after %d", optOut, s.requests, s.id, checkpoints)
		}
	}
}

func TestWorkflowSteps(t *testing.T) {
	cancel, terminate := control("a", functions.CancelCommand), control("a", functions.TerminateCommand)
	large := strings.Repeat("x", functions.MaxValueBytes)
	for name, c := range map[string]struct {
		inputs []stageInput
		want   []string
	}{
		"a rejected call": {
			[]stageInput{commands("a", "bank decline")},
			[]string{"bank rejected: declined", "a: bank call to test/bank/a: declined"},
		},
		"a call without a reply": {
			[]stageInput{commands("a", "bank ignore"), wait(time.Hour)},
			[]string{"a: bank call to test/bank/a: timed out"},
		},
		"a cycle": {
			[]stageInput{commands("a", "call b call a count")},
			[]string{"b: call call to test/script/a: call cycle: test/script/a is suspended until the call that led to this one returns", "a: call done"},
		},
		"a call to a busy address is not a cycle": {
			[]stageInput{commands("a", "signal"), commands("b", "call a say hello"), signal("a", "go")},
			[]string{"a: signal go", "a: say hello", "b: call done"},
		},
		"a call from the longest ID": {
			[]stageInput{commands(large[:functions.MaxIDBytes], "bank hello")},
			[]string{large[:functions.MaxIDBytes] + ": bank hello #1"},
		},
		"an invalid address": {
			[]stageInput{commands("a", "call  count")},
			[]string{"a: call call to test/script/: invalid function address: the ID is 0 bytes long, expected 1 to 1024"},
		},
		"compensation after a cancellation": {
			[]stageInput{cancel, commands("a", "sleep 1h;bank refund"), cancel},
			[]string{"a: sleep sleep for 1h0m0s: the workflow was canceled", "a: bank refund #1"},
		},
		"termination": {
			[]stageInput{commands("a", "count;signal;say unreachable"), commands("a", "count"), terminate},
			[]string{"a: count 1 in version 1", "script rejected: the handler was terminated while it awaited signal test/signal", "a: count 1 in version 1"},
		},
		"signals keep their order and expire": {
			[]stageInput{
				signal("a", "1"), signal("a", "2"), signal("a", "3"), commands("a", "sleep 200h;signal;signal"), wait(199 * time.Hour), wait(time.Hour),
				wait(workflow.SignalRetention), commands("a", "signal 0s"),
			},
			[]string{"a: sleep", "a: signal 1", "a: signal 2", expiredSignal, "a: signal signal test/signal: timed out"},
		},
		"the largest value": {
			[]stageInput{commands("a", "must"), commands("a", "signal "+large[7:]), signal("a", large), signal("a", "go")},
			[]string{"a: must", "a: signal go"},
		},
		"a race": {
			[]stageInput{commands("a", "race")},
			[]string{"script rejected: the handler awaits sleep for 1s concurrently with another step: await sleeps and signals one at a time, and use a timeout instead of a race"},
		},
		"a message that changes": {
			[]stageInput{commands("a", "runs;sleep 1s"), wait(time.Second)},
			[]string{"a: runs 1", "script rejected: the handler diverged on replay: it did not repeat a message that it has sent; a handler must depend only " +
				"on its input, the state, the context and earlier responses, not on global variables or other sources of randomness"},
		},
	} {
		for _, module := range []string{goModule, goModuleABI5} {
			if name == "a race" && module == goModule {
				continue
			}
			t.Run(name+"/"+module, func(t *testing.T) {
				s := newStage(t)
				s.module = module
				s.restart()
				s.run(c.inputs...)
				if failure := s.status().Failure; module == goModule && failure != "" {
					s.reports = append(s.reports, "script rejected: "+failure)
				}
				s.expect(c.want...)
			})
		}
	}
}

func TestASignalInABacklogCountsByItsTime(t *testing.T) {
	s := newStage(t)
	s.run(commands("a", "signal 1h"), commands("b", "signal 1h;signal"))
	early, late := signal("a", "early").row(), signal("b", "late").row()
	early.Time, late.Time = s.now+time.Minute.Microseconds(), s.now+2*time.Hour.Microseconds()
	s.now += 3 * time.Hour.Microseconds()
	s.must(s.deliver(early, late))
	s.expect("a: signal early", "b: signal signal test/signal: timed out", "b: signal late")
}

func TestCancellationWaitsForARequestInABI5(t *testing.T) {
	s := newStage(t, commands("a", "post;bank charge;bank refund"))
	s.module = goModuleABI5
	s.restart()
	s.step()
	s.must(s.deliver(control("a", functions.CancelCommand).row()))
	s.run()
	s.expect("a: post", "a: bank call to test/bank/a: the workflow was canceled", "a: bank refund #1")
}

func TestCancellationDoesNotFailTheJob(t *testing.T) {
	s := newStage(t)
	s.failing = true
	s.restart()
	s.run(commands("a", "must"), control("a", functions.CancelCommand), commands("a", "post"))
	s.must(s.deliver(commands("a", "post;say unreachable").row(), control("a", functions.TerminateCommand).row()))
	s.run()
	s.expect("a: post")
	if s.script.Status().Pending != 0 || len(s.requests) != 1 {
		t.Errorf("%d requests are pending, and %v were sent", s.script.Status().Pending, s.requests)
	}
}

func TestALargeMailboxDoesNotBlockASignal(t *testing.T) {
	s := newStage(t, commands("a", "must"))
	s.run()
	rows := make([]operatortest.Row, 12_000)
	for i := range rows {
		rows[i] = commands("a", fmt.Sprint("say ", i)).row()
	}
	s.must(s.deliver(rows...))
	if status := s.status(); status.Queued != len(rows) || status.Awaiting != "signal test/signal" {
		t.Errorf("the status is %+v", status)
	}
	s.must(s.deliver(signal("a", "").row()))
	if len(s.reports) > len(rows) {
		t.Error("the mailbox was emptied without a chance for a checkpoint")
	}
	s.checkpoint()
	s.restart()
	s.run()
	want := []string{"a: must"}
	for i := range rows {
		want = append(want, fmt.Sprint("a: say ", i))
	}
	s.expect(want...)
}

func TestAFullInboxRejectsOnlyTheNewMessage(t *testing.T) {
	s := newStage(t, slices.Repeat([]stageInput{signal("a", "x")}, workflow.MaxBufferedSignals+1)...)
	s.run(commands("a", "signal"))
	s.expect("script rejected: the address has reached the limit of 100000 buffered signals or 256 MiB", "a: signal x")
}

func TestSuspendedHandlerContinuesOnItsOwnVersion(t *testing.T) {
	s := newStage(t, commands("a", "count"), commands("a", "count;signal;count;bank hello"), commands("a", "count"))
	s.run()
	s.checkpoint()
	s.module = goModuleVersion2
	s.restart()
	s.run(commands("b", "count"), signal("a", "go"))
	s.expect("a: count 1 in version 1", "a: count 2 in version 1", "b: count 1 in version 2",
		"a: signal go", "a: count 3 in version 1", "a: bank hello #1", "a: count 4 in version 2")
}

// The target is 100,000 suspended handlers in 100 MB.
func TestSuspendedHandlerTakesLessThanAKilobyte(t *testing.T) {
	const handlers = 10_000
	s := newStage(t)
	for i := range handlers {
		s.must(s.deliver(commands(fmt.Sprint("order-", 1_000_000+i), "say accepted;signal 72h").row()))
	}
	if stats := s.backends[0].Stats(); stats.TotalBytes > 1000*handlers {
		t.Errorf("%d handlers take %+v", handlers, stats)
	}
	if s.script.Status().Pending != 0 {
		t.Error("the pipeline cannot sleep")
	}
}

func TestAnExpiredSignalFailsAJobWithoutDeadLetters(t *testing.T) {
	s := newStage(t)
	s.failing = true
	s.restart()
	s.must(s.deliver(signal("a", "unused").row()))
	s.now += workflow.SignalRetention.Microseconds()
	if err := s.script.Timers(s.now); err == nil || !strings.Contains(err.Error(), "no handler has awaited the signal") {
		t.Errorf("got %v, want the job to fail", err)
	}
}
