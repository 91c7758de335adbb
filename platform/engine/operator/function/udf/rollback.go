package udf

import (
	"bytes"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
)

// maxFirstFailures is the number of records that can crash a function on trial before its first success.
const maxFirstFailures = 16

// trial detects a new revision whose function crashes on every record. The job then fails and is rolled back, instead of
// turning the whole stream into dead letters. The trial ends at the first barrier, because a revision that has committed
// a checkpoint cannot be rolled back.
type trial struct {
	on       bool
	script   bool // the function reports an uncaught exception as a rejected record, not as a trap
	sameCode bool // only settings have changed, so a few failures are attributed to the records
	failures int
	first    string // the reason of the first failure
	shared   *sharedTrial
	leave    func()
}

// Trials shares the outcome of a trial among the tasks of an operator in one process. The zero value is ready to use.
type Trials struct {
	mu      sync.Mutex
	running map[trialKey]*sharedTrial
}

type trialKey struct {
	pipeline, operator, config string
	attempt                    uint64
}

type sharedTrial struct {
	tasks  int // guarded by Trials.mu
	passed atomic.Bool
}

func (t *Trials) join(key trialKey) (s *sharedTrial, leave func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil {
		t.running = map[trialKey]*sharedTrial{}
	}
	if s = t.running[key]; s == nil {
		s = &sharedTrial{}
		t.running[key] = s
	}
	s.tasks++
	return s, sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if s.tasks--; s.tasks == 0 {
			delete(t.running, key)
		}
	})
}

// startTrial puts the function on trial if the revision is, unless the revision has not changed the operator.
func (r *runner) startTrial() {
	ctx, t := r.ctx, &r.trial
	if !ctx.Trial {
		return
	}
	var previous Config
	if json.Unmarshal(ctx.PreviousConfig, &previous) == nil {
		if bytes.Equal(previous.text(), r.config.text()) {
			return
		}
		t.sameCode = previous.Module == r.config.Module && previous.Function == r.config.Function && bytes.Equal(previous.Config, r.config.Config)
	}
	trials := r.deps.Trials
	if trials == nil {
		trials = &Trials{}
	}
	t.on, t.script = true, isScript(r.manifest.SDK)
	t.shared, t.leave = trials.join(trialKey{ctx.PipelineUID, ctx.Operator, string(ctx.Config), ctx.Attempt})
}

// isScript reports whether a module's SDK runs an interpreted language.
func isScript(sdk string) bool {
	language, _, _ := strings.Cut(sdk, "/")
	return language == "python" || language == "typescript" || language == "javascript"
}

// crashed reports whether a call failed on its first record because of a trap or an uncaught exception.
func (t *trial) crashed(r *result) bool {
	return r.consumed == 0 && (r.trapped != nil || t.script && r.refused != nil && r.tooLarge == nil)
}

// observeTrial adds the outcome of a call to the trial. A suspended handler counts as a success.
func (r *runner) observeTrial(res *result) error {
	t := &r.trial
	switch {
	case !t.on:
		return nil
	case !t.crashed(res):
		t.on = false
		t.shared.passed.Store(true)
		return nil
	}
	if t.failures++; t.failures == 1 {
		t.first = res.refused.reason
	}
	if t.failures < maxFirstFailures {
		return nil
	}
	return r.endTrial()
}

// endTrial fails the function if it has crashed on every record. At a barrier, one record is enough for new code,
// because there is no later opportunity to roll back.
func (r *runner) endTrial() error {
	t := &r.trial
	if !t.on {
		return nil
	}
	t.on = false
	if t.failures == 0 || t.sameCode && t.failures < maxFirstFailures || t.shared.passed.Load() {
		return nil
	}
	return r.blame("function %s has crashed on every record since this revision started (%d so far): %s", r.config.Function, t.failures, t.first)
}

func (t *trial) close() {
	if t.leave != nil {
		t.leave()
	}
}
