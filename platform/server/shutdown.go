package server

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

const shutdownLimit = 10 * time.Second

// shutdownStep is a position in the shutdown of a process. The order is not the reverse of the startup: requests and
// tasks stop first, and then the components that they use.
type shutdownStep int

const (
	stepRenewStoreClaim shutdownStep = iota
	stepTransferLeadership
	stepSignalClosing
	stepScheduler // workers stop reporting, and would otherwise count as lost
	stepMetricsPush
	stepPostgresPort
	stepLocalToken
	stepHTTPPort
	stepBackgroundTasks
	stepFoldCheckpoints
	stepWorkerTasks
	stepSweepBlobWAL
	stepTracer
	stepStateDisk
	stepExchange
	stepServices
	stepRenewOrigin
	stepOrigin
	stepNATSConnection
	stepRaft
	stepEmbeddedNATS
	stepSandbox
	stepObjectStore
	stepAuditLog
	stepDataDirLock
)

// shutdownSequence closes the parts of a process. A part registers its step when it has opened, so a step is skipped if
// the roles do not require it or the startup has failed earlier. Parts can register concurrently, each step at most once.
type shutdownSequence struct {
	mu    sync.Mutex // guards steps
	steps map[shutdownStep]func() error
}

func (s *shutdownSequence) add(step shutdownStep, stop func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.steps == nil {
		s.steps = map[shutdownStep]func() error{}
	}
	s.steps[step] = stop
}

// do is add for a step that cannot fail.
func (s *shutdownSequence) do(step shutdownStep, stop func()) {
	s.add(step, func() error {
		stop()
		return nil
	})
}

// run executes all registered steps in order, even if some fail.
func (s *shutdownSequence) run() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, step := range slices.Sorted(maps.Keys(s.steps)) {
		errs = append(errs, s.steps[step]())
	}
	return errors.Join(errs...)
}
