package udf

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/element"
)

func TestAFunctionOnTrialThatCrashesOnAllRecordsFailsBeforeItsFirstCheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		trial  bool
		script []string // the records, in order
		fails  int      // the record at which the job fails; one past the last is the barrier, and 0 means never
	}{
		"not on trial":              {false, []string{"panic", "panic"}, 0},
		"of a single one":           {true, []string{"panic"}, 2},
		"of the second":             {true, []string{"add 1", "panic"}, 0},
		"of all but one":            {true, []string{"panic", "add 1"}, 0},
		"that refuses what it gets": {true, []string{"fail no thanks", "panic"}, 0},
		"of many":                   {true, strings.Split(strings.Repeat("panic,", maxFirstFailures+3), ","), maxFirstFailures},
	} {
		t.Run(name, func(t *testing.T) {
			alive(t)
			r := open(t, plan{function: "script", trial: c.trial})
			at, err := 0, error(nil)
			for _, script := range c.script {
				at++
				if err = r.Process(0, batchOf(r, 1, 0, script)); err != nil {
					break
				}
			}
			if err == nil {
				at++
				snapshot, failed := r.Barrier(element.Barrier{ID: 1})
				if err = failed; err == nil {
					snapshot.Keyed.Release()
				}
			}
			var user *UserError
			switch {
			case c.fails == 0 && err != nil:
				t.Errorf("it failed: %v", err)
			case c.fails > 0 && (!errors.As(err, &user) || at != c.fails || !strings.Contains(err.Error(), "crashed on every record since this revision started") || !strings.Contains(err.Error(), "on purpose")):
				t.Errorf("at %d: %v, want a failure at %d", at, err, c.fails)
			}
		})
	}
}

func TestAScriptOnTrialThatThrowsOnEveryRecordFails(t *testing.T) {
	for sdk, want := range map[string]int{"python/0.1.0": maxFirstFailures, "typescript/0.1.0": maxFirstFailures, "go/0.1.0": 0} {
		r := open(t, plan{function: "script", trial: true})
		r.core().trial.script = isScript(sdk)
		failedAt := 0
		for i := 1; i <= 2*maxFirstFailures && failedAt == 0; i++ {
			var user *UserError
			if err := r.Process(0, batchOf(r, 1, 0, "fail KeyError")); errors.As(err, &user) {
				failedAt = i
			} else if err != nil {
				t.Fatal(err)
			}
		}
		if failedAt != want {
			t.Errorf("%s: failed at record %d, want %d", sdk, failedAt, want)
		}
	}
}

// crash processes n records that trap, followed by a barrier, and returns the first error.
func crash(r *rig, n int) error {
	for range n {
		if err := r.Process(0, batchOf(r, 1, 0, "panic")); err != nil {
			return err
		}
	}
	snapshot, err := r.Barrier(element.Barrier{ID: 1})
	if err == nil {
		snapshot.Keyed.Release()
	}
	return err
}

func TestTheTrialEndsAtTheFirstBarrier(t *testing.T) {
	r := open(t, plan{function: "script", trial: true})
	for _, n := range []int{0, 1, maxFirstFailures} {
		if err := crash(r, n); err != nil {
			t.Fatalf("%d bad records: %v", n, err)
		}
	}
}

func TestTheTrialDependsOnWhatTheRevisionChanges(t *testing.T) {
	timeout := func(c *Config) { c.CallTimeoutMs++ }
	for name, c := range map[string]struct {
		previous func(*Config)
		bad      int
		fails    bool
	}{
		"a rescale":               {func(*Config) {}, maxFirstFailures, false},
		"a setting, few failures": {timeout, maxFirstFailures - 1, false},
		"a setting, all failures": {timeout, maxFirstFailures, true},
		"the module":              {func(c *Config) { c.Module = "other" }, 1, true},
		"the function's config":   {func(c *Config) { c.Config = []byte("{}") }, 1, true},
	} {
		if err := crash(open(t, plan{function: "script", trial: true, previous: c.previous}), c.bad); (err != nil) != c.fails {
			t.Errorf("%s: got %v, want failure %v", name, err, c.fails)
		}
	}
}

func TestASuccessInAnotherTaskEndsTheTrial(t *testing.T) {
	var trials Trials
	p := plan{function: "script", trial: true, deps: Deps{Trials: &trials}}
	good, bad := open(t, p), open(t, p)
	if err := errors.Join(good.Process(0, batchOf(good, 1, 0, "add 1")), crash(bad, 1)); err != nil {
		t.Error(err)
	}
	good.close()
	if bad.close(); len(trials.running) != 0 {
		t.Errorf("trials remain after their tasks are closed: %v", trials.running)
	}
}

func TestASuspendedHandlerEndsTheTrial(t *testing.T) {
	s := newStage(t)
	s.script.core().ctx.Trial = true
	s.script.core().startTrial()
	s.script.core().trial.script = true
	s.run(commands("a", "signal"))
	if s.script.core().trial.on {
		t.Error("the function is still on trial")
	}
}
