package udf

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/store/state"
)

func TestUnkeyedRowsKeepTheirOrderThroughAKillAtEveryStep(t *testing.T) {
	alive(t)
	const checkpointEvery, requests = 2, 6
	// A number is a row, and 0 releases the last outstanding response.
	events := []int64{1, 2, -1, 3, 0, 0, 2, 0, 0, 0, 2, 4, 0, 0}
	play := func(r *awaitRig, i int) *heldRequest {
		defer r.collect()
		if events[i] == 0 {
			return r.respond(max(len(r.held)-1, 0))
		}
		r.send(0, operatortest.Of(1, events[i]))
		return nil
	}
	for killAt := range events {
		var segments [][]state.Entry
		var rows, letters []operatortest.Row
		var answered, committed []*heldRequest
		resumeAt := 0
		first := openAwaiting(t, plan{function: "doubled"})
		for i := range killAt + 1 {
			if i%checkpointEvery == 0 {
				segments = append(segments, first.barrier())
				rows, letters, committed, resumeAt = slices.Clone(first.rows[0]), slices.Clone(first.letters()), slices.Clone(answered), i
			}
			if held := play(first, i); held != nil {
				answered = append(answered, held)
			}
		}
		first.close()

		second := openAwaiting(t, plan{function: "doubled", segments: segments})
		second.collect()
		for i := resumeAt; i < len(events); i++ {
			play(second, i)
		}
		second.respondToAll()
		var got []any
		for _, row := range append(rows, second.rows[0]...) {
			got = append(got, row.Values[0])
		}
		if _, bytes := second.awaiter.backlog.Size(); fmt.Sprint(got) != "[2 4 6 4 4 8]" || len(letters)+len(second.letters()) != 1 || bytes != 0 {
			t.Fatalf("kill at %d: output %v, dead letters %v and %v, %d bytes wait", killAt, got, letters, second.letters(), bytes)
		}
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
		if third := openAwaiting(t, plan{function: "doubled", segments: segments}); third.Status().Unfinished {
			t.Fatalf("kill at %d: completed rows were restored", killAt)
		}
	}
}

func TestReplaySeesTheSameBroadcastState(t *testing.T) {
	p := plan{function: "priced", inputs: []string{"n:int64", ChangeSchema.String()}}
	first, rules := openAwaiting(t, p), openRuled(t, 0, nil, false)
	rules.tasks = []*rig{first.rig}
	rules.order("put 1 a; put 2 b")
	rules.keeper.barrier()
	first.send(0, operatortest.Of(1, int64(1)), operatortest.Of(2, int64(3)))
	rules.order("put 1 c; delete 2; put 3 d")
	first.send(0, operatortest.Of(3, int64(1)))
	p.segments = [][]state.Entry{first.barrier()}

	p.module = goModuleVersion2
	restored := openAwaiting(t, p)
	if restored.awaiter.calls.Flying() > 0 {
		t.Fatal("a handler ran before the broadcast state was restored")
	}
	rules.tasks = []*rig{restored.rig}
	rules.order("put 9 z")
	for _, r := range []*awaitRig{first, restored} {
		r.respondToAll()
		if got := r.texts(0); !slices.Equal(got, []string{"a,1a,2b", ",1a,2b", "c,1c,3d"}) {
			t.Errorf("output %q, dead letters %v", got, r.letters())
		}
	}
}

func TestTimersWaitForTheBroadcastState(t *testing.T) {
	r := openAwaiting(t, plan{function: "priced", inputs: []string{"n:int64", ChangeSchema.String()}})
	r.state.SetTimer(ownKey(r.state, nil)[0], state.Timer{Kind: state.ProcessingTime, Time: 1})
	r.advance(2)
	if _, waits := r.state.NextTimer(state.ProcessingTime); !waits {
		t.Error("a timer fired before the broadcast state had arrived")
	}
}

func TestReplayIteratesOverExpiredElements(t *testing.T) {
	r := openAwaiting(t, plan{function: "recent"})
	r.send(0, operatortest.Of(1, "a", int64(1)))
	r.respondToAll()
	r.send(0, operatortest.Of(2, "a", int64(10)))
	r.advance(time.Minute.Microseconds())
	r.respondToAll()
	if got := r.texts(0); !slices.Equal(got, []string{"2 in version 1", "22 in version 1"}) {
		t.Errorf("output %q, dead letters %v", got, r.letters())
	}
}

func TestSuspendedHandlersFinishOnTheirOwnVersion(t *testing.T) {
	upgrade := func(old *awaitRig, function string) *awaitRig {
		r := openAwaiting(t, plan{module: goModuleVersion2, function: function, segments: [][]state.Entry{old.barrier()}})
		r.respondToAll()
		return r
	}
	old := openAwaiting(t, plan{function: "recent"})
	old.send(0, operatortest.Of(1, "a", int64(1)), operatortest.Of(2, "a", int64(10)))
	if r := upgrade(old, "recent"); !slices.Equal(r.texts(0), []string{"2 in version 1", "22 in version 2"}) {
		t.Errorf("rows: output %q, dead letters %v", r.texts(0), r.letters())
	}

	old = openAwaiting(t, plan{function: "sessions"})
	old.send(0, operatortest.Of(1, "a", int64(1)))
	old.respondToAll()
	old.event(100)
	if r := upgrade(old, "sessions"); !slices.Equal(r.texts(0), []string{"closed 4"}) {
		t.Errorf("a timer: output %q, dead letters %v", r.texts(0), r.letters())
	}
}
