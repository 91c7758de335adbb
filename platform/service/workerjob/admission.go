package workerjob

import (
	"errors"
	"sync"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxRunning and MaxRunningTotal limit the runs of one kind per namespace and in total. A pipeline can have one.
const (
	MaxRunning      = 2
	MaxRunningTotal = 8
)

// The errors of Admission.Admit.
var (
	ErrPipelineBusy = errors.New("the pipeline already has a run")
	ErrTooManyRuns  = errors.New("too many runs")
)

// Admission limits the concurrent runs of one kind. Its zero value has no runs, and it is safe for concurrent use.
type Admission struct {
	mu      sync.Mutex        // guards running
	running map[string]string // namespaces by pipeline UID
}

// Admit records a run of a pipeline, for which the caller must call Leave. It returns ErrPipelineBusy or ErrTooManyRuns
// if that would exceed a limit.
func (a *Admission) Admit(p *catalog.Pipeline) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, busy := a.running[p.UID]; busy {
		return ErrPipelineBusy
	}
	inNamespace := 0
	for _, namespace := range a.running {
		if namespace == p.Namespace {
			inNamespace++
		}
	}
	if inNamespace >= MaxRunning || len(a.running) >= MaxRunningTotal {
		return ErrTooManyRuns
	}
	if a.running == nil {
		a.running = map[string]string{}
	}
	a.running[p.UID] = p.Namespace
	return nil
}

// Leave ends the run of a pipeline.
func (a *Admission) Leave(uid string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.running, uid)
}

// Running reports whether a pipeline has a run.
func (a *Admission) Running(uid string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, running := a.running[uid]
	return running
}
