package udf

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// reportReply reports the end of a run, or else the reply to a call of the API.
func (s *stage) reportReply(b *batch.Batch, row int) {
	value := b.Columns[functions.MessageValue].BytesAt(row)
	if r, result, err := functions.DecodeWithValue[functions.Run](value); err == nil {
		value = fmt.Appendf(nil, "%s %d %s", r.State, r.Starts, result)
	}
	s.reports = append(s.reports, strings.TrimSpace(string(value)))
}

func TestRunsSurviveAKillAtEveryStep(t *testing.T) {
	const unreceived = "script rejected: the workflow has ended without receiving the signal"
	type command = functions.RunCommand
	start := func(text string, c command) stageInput {
		c.Typename = functions.TextTypename
		return control("a", string(functions.EncodeWithValue(&c, []byte(text))))
	}
	daily := func(text string) stageInput {
		return start(text, command{Schedule: true, Key: functions.ScheduleKeyPrefix + text, Cron: "@daily"})
	}
	keyed := func(key, text string) stageInput {
		return control("a", string(functions.EncodeWithValue(&command{Signal: true, Key: key, Typename: "test/signal"}, []byte(text))))
	}
	const day, done = workflow.DefaultRetention, "completed 1 done"
	cancel, february := control("a", functions.CancelCommand), time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	again := retry("a", functions.WorkflowRetry{})
	for name, c := range map[string]struct {
		inputs []stageInput
		want   []string
	}{
		"an ID is taken until its result expires": {
			[]stageInput{start("sleep 1h", command{}), start("say 2", command{}), wait(time.Hour), wait(day - time.Second), start("say 3", command{}), wait(time.Second), start("say 4", command{})},
			[]string{"a: sleep", done, "a: say 4", done},
		},
		"each key reuses an ID once": {
			[]stageInput{start("say 1", command{Key: "1"}), start("say 2", command{Key: "2", Reuse: true}), start("say 2", command{Key: "2", Reuse: true}), start("say 1", command{Key: "1", Reuse: true})},
			[]string{"a: say 1", done, "a: say 2", done},
		},
		"a signal's key is retained": {
			[]stageInput{start("signal;signal", command{}), keyed("k", "1"), wait(day - time.Second), keyed("k", "2"), wait(time.Second), keyed("k", "3")},
			[]string{"a: signal 1", "a: signal 3", done},
		},
		"a delayed start keeps its signals": {
			[]stageInput{start("signal", command{At: february}), signal("a", "early"), wait(30 * day), commands("b", "say before"), wait(day)},
			[]string{"b: say before", "a: signal early", done},
		},
		"a canceled start does not run": {[]stageInput{start("say no", command{At: february}), cancel, wait(31 * day)}, []string{"canceled 0"}},
		"a canceled start leaves the mailbox": {
			[]stageInput{start("say no", command{At: february}), commands("a", "signal"), wait(31 * day), cancel},
			[]string{"canceled 1", "a: signal signal test/signal: the workflow was canceled"},
		},
		"a schedule skips overlapping starts and merges missed ones": {
			[]stageInput{start("signal", command{Cron: "0 9 * * *", TimeZone: "Asia/Tokyo"}), wait(day), wait(day), signal("a", "1"), wait(5 * day), signal("a", "2"), cancel},
			[]string{"a: signal 1", "a: signal 2", "canceled 2"},
		},
		"a project replaces and removes its schedule without canceling a handler": {
			[]stageInput{daily("say 1"), daily("say 1"), wait(day), daily("signal"), wait(day), start("", command{Schedule: true}), signal("a", "go"), wait(day)},
			[]string{"a: say 1", "a: signal go", "completed 2 done"},
		},
		"a project does not change another schedule": {
			[]stageInput{start("say 1", command{Key: "1", Cron: "@daily"}), daily("say no"), start("", command{Schedule: true}), wait(day), cancel},
			[]string{"a: say 1", "canceled 1"},
		},
		"a handler that a message has started takes the ID": {
			[]stageInput{commands("a", "signal"), start("say no", command{}), signal("a", "go")},
			[]string{"a: signal go"},
		},
		"a signal does not reach the next run": {
			[]stageInput{signal("a", "unused"), start("say 1", command{}), signal("a", "late"), start("signal 0s", command{Key: "2", Reuse: true})},
			[]string{"a: say 1", done, unreceived, unreceived, "a: signal signal test/signal: timed out", done},
		},
		"a termination cancels the children": {
			[]stageInput{start("call b signal", command{}), control("a", functions.TerminateCommand)},
			[]string{"terminated 1", "b: signal signal test/signal: the workflow was canceled"},
		},
		"a retry awaits a signal that has timed out": {
			[]stageInput{start("need signal 1h", command{}), wait(time.Hour), signal("a", "late"), again},
			[]string{"a: signal late", done},
		},
		"a retry awaits a call that has timed out, without repeating it": {
			[]stageInput{start("need call b signal", command{}), wait(time.Hour), again, wait(time.Hour), signal("b", "go"), again},
			[]string{"b: signal go", "a: call done", done},
		},
		"a cancellation reaches a child that has timed out": {
			[]stageInput{start("need call b signal", command{}), wait(time.Hour), cancel},
			[]string{"canceled 1", "b: signal signal test/signal: the workflow was canceled"},
		},
		"a cancellation does not rewrite a completed step": {
			[]stageInput{start("declined", command{}), cancel, commands("b", "say still paused"), retry("a", functions.WorkflowRetry{FromStep: 1})},
			[]string{"b: say still paused", "a: not_sent", "a: declined", done},
		},
		"a restart from a step cancels the earlier child": {
			[]stageInput{start("need call b signal", command{}), wait(time.Hour), retry("a", functions.WorkflowRetry{FromStep: 1}), signal("b", "go")},
			[]string{"b: signal signal test/signal: the workflow was canceled", "b: signal go", "a: call done", done},
		},
		"a cancellation reaches a child whose timeout was caught": {
			[]stageInput{start("call b signal;must", command{}), wait(time.Hour), cancel},
			[]string{"a: call call to test/script/b: timed out", "canceled 1", "b: signal signal test/signal: the workflow was canceled"},
		},
		"a restart from a step receives the later signals again": {
			[]stageInput{start("signal;signal;sleep 0s;bug", command{}), signal("a", "1"), signal("a", "2"), signal("a", "3"), retry("a", functions.WorkflowRetry{FromStep: 1}), control("a", functions.TerminateCommand)},
			[]string{"a: signal 1", "a: signal 2", "a: signal 2", "a: signal 3", "terminated 1"},
		},
		"a failure before the first step": {[]stageInput{start("bug", command{})}, []string{"script rejected: a bug", "failed 1"}},
		"a continuation precedes the mailbox and sees the state": {
			[]stageInput{start("count;signal;continue count", command{}), commands("a", "say next"), signal("a", "go")},
			[]string{"a: count 1 in version 1", "a: signal go", "a: continue", "a: count 2 in version 1", done, "a: say next"},
		},
	} {
		for _, kills := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", kills), func(t *testing.T) {
				s := newStage(t, c.inputs...)
				for kills {
					kills = s.stepWithKills()
				}
				s.run(wait(day))
				s.expect(c.want...)
				s.expectNoHandlers()
			})
		}
	}
}

func TestACallWithTheKeyOfASuspendedOrWaitingCallDoesNotRun(t *testing.T) {
	s := newStage(t)
	for _, key := range []string{"1", "2", "1", "2"} {
		row := commands("a", "signal").row()
		row.Values[functions.MessageCallerType], row.Values[functions.MessageCallerID] = functions.CallType, "k/0/"+key
		s.must(s.deliver(row))
	}
	s.run(signal("a", "x"), signal("a", "y"))
	s.expect("done", "a: signal x", "done", "a: signal y")
	s.expectNoHandlers()
}

func TestACancellationEndsALoopWithoutSteps(t *testing.T) {
	s := newStage(t)
	s.tick = time.Millisecond
	s.must(s.deliver(commands("a", "forever").row(), control("a", functions.CancelCommand).row()))
	for range 10 {
		s.step()
	}
	s.expectNoHandlers()
}
