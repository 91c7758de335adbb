// Package replay lets a handler await without keeping a stack. The handler is called again from its start whenever a step
// completes, and a journal gives each call the same clock, random seed, state reads and responses. See ADR 89.
//
// The package defines the stored journal and checks calls against it. It does not call guests or start steps.
package replay

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
)

// Limits for a single handler that awaits steps.
const (
	MaxSteps         = 256
	MaxWorkflowSteps = 25_000
	MaxJournalBytes  = 16 << 20
	// MaxSentMessages bounds the messages and egress records that a workflow's handler sends before its last await.
	MaxSentMessages = 10_000

	maxSummaryBytes = 200
	// maxDeferredReports bounds the log lines and metrics of one call.
	maxDeferredReports = 10_000
)

// Replay runs one handler at a time against its journal, and records what the handler does.
type Replay struct {
	function *manifest.Function
	outputs  []*schema.Schema
	module   string
	journal  *Journal
	readOnly bool

	issued    []IssuedStep // in the handler's order
	steps     int          // that the call has issued
	next      int          // the first step of the journal that the call has not repeated
	reads     map[string][]byte
	pinned    int // bytes of reads and of the journal's scans
	cursor    cursor
	unsent    [][]int32
	reports   []func() // log lines and metrics, which are dropped if the call is replayed
	active    bool     // a call is in progress
	suspended bool
}

// New returns a Replay for a function of the module with the given digest.
func New(f *manifest.Function, module string) *Replay {
	return &Replay{function: f, outputs: f.Signature().Outputs, module: module}
}

// IssuedStep is a step of the last call.
type IssuedStep struct {
	Request *Request // can be nil if the step has a response
	Step    *Step
}

// Use selects the handler of the next calls. A read-only handler cannot await.
func (r *Replay) Use(j *Journal, readOnly bool) {
	r.journal, r.readOnly, r.suspended, r.reads = j, readOnly, false, maps.Clone(j.Reads)
	r.pinned = j.Pinned
}

// ReadOnly reports whether the handler's state changes must be discarded.
func (r *Replay) ReadOnly() bool { return r.readOnly }

// Suspended reports whether the handler awaits the steps that Pending returns.
func (r *Replay) Suspended() bool { return r.suspended }

// Unsent returns, by output, the rows of the last call that no earlier call has emitted. Nil means all rows.
func (r *Replay) Unsent() [][]int32 { return r.unsent }

// BeginCall starts the record of a call and returns its random seed.
func (r *Replay) BeginCall() uint64 {
	r.issued, r.reports, r.unsent, r.active = r.issued[:0], r.reports[:0], nil, true
	r.steps, r.next = 0, 0
	for _, s := range r.journal.Steps {
		s.repeated = false
	}
	return r.journal.Seed
}

// Issue registers a step of the running handler. Steps are matched by content, not by position, because concurrent
// branches of a handler can interleave differently once more responses are available.
func (r *Replay) Issue(encoded []byte) error {
	issuedAs := sha256.Sum256(encoded)
	if s := r.answered(issuedAs); s != nil {
		r.add(IssuedStep{Step: s})
		return nil
	}
	request, err := DecodeRequest(encoded)
	if err == nil {
		err = r.checkStep(request)
	}
	if err != nil {
		return err
	}
	digest := request.digest()
	step := r.unrepeated(digest)
	if step == nil {
		step = newStep(request, digest)
	}
	step.issuedAs = issuedAs
	r.add(IssuedStep{request, step})
	return nil
}

func (r *Replay) add(issued IssuedStep) {
	r.issued, r.steps, issued.Step.repeated = append(r.issued, issued), r.steps+1, true
	for r.next < len(r.journal.Steps) && r.journal.Steps[r.next].repeated {
		r.next++
	}
}

// unrepeated returns the journal's first step with a digest that the current call has not issued, or nil.
func (r *Replay) unrepeated(digest []byte) *Step {
	for _, s := range r.journal.Steps[r.next:] {
		if !s.repeated && bytes.Equal(s.Digest, digest) {
			return s
		}
	}
	return nil
}

// answered finds a step that has a response without decoding its request. It returns nil if that is not possible.
func (r *Replay) answered(issuedAs [sha256.Size]byte) *Step {
	if r.active && r.next < len(r.journal.Steps) {
		if s := r.journal.Steps[r.next]; s.issuedAs == issuedAs && s.Response != nil {
			return s
		}
	}
	return nil
}

var errNoHandler = errors.New("only a handler can issue requests")

func (r *Replay) checkStep(request *Request) error {
	f := r.function
	switch {
	case !r.active:
		return errNoHandler
	case !request.Kind.isStep():
		return request.Kind.unknown()
	case r.readOnly:
		return errors.New("a read-only handler cannot await operations")
	case request.Kind == StepEndpoint && !slices.Contains(f.Endpoints, request.Endpoint):
		return fmt.Errorf("function %s does not declare the endpoint %q", f.Name, request.Endpoint)
	case request.Kind != StepEndpoint && f.Workflow == nil:
		return fmt.Errorf("function %s is not a workflow, so it can await only endpoint calls", f.Name)
	case request.Kind == StepSignal && !slices.Contains(f.Workflow.Signals, request.Typename):
		return fmt.Errorf("function %s does not declare the signal %q", f.Name, request.Typename)
	case r.steps == MaxWorkflowSteps || r.steps == MaxSteps && f.Workflow == nil:
		return fmt.Errorf("the handler exceeded the limit of %d steps (requests, calls, sleeps and signals)", r.steps)
	}
	return nil
}

// Issued returns a step of the running handler, given its number in the ABI's encoding.
func (r *Replay) Issued(number []byte) (*Step, error) {
	if len(number) != 4 || int(binary.LittleEndian.Uint32(number)) >= len(r.issued) {
		return nil, fmt.Errorf("invalid request number %x: the handler has issued %d requests", number, len(r.issued))
	}
	return r.issued[binary.LittleEndian.Uint32(number)].Step, nil
}

// Report publishes a log line or a metric. During a call it defers that to EndCall.
func (r *Replay) Report(publish func()) {
	if !r.active {
		publish()
	} else if len(r.reports) < maxDeferredReports {
		r.reports = append(r.reports, publish)
	}
}

// Pending returns the steps of the last call that have no response.
func (r *Replay) Pending() []IssuedStep {
	return slices.DeleteFunc(slices.Clone(r.issued), func(i IssuedStep) bool { return i.Step.Response != nil })
}

// FinishCall decides the outcome of a call that did not trap. Its effects apply only if the handler is neither rejected,
// for the returned reason, nor Suspended.
func (r *Replay) FinishCall(e *frame.Effects) (rejection string) {
	j, pending, failed := r.journal, r.Pending(), e.Status == abi.StatusFailed
	if len(pending) == 0 && failed {
		return "" // the handler's own error explains any missing steps
	}
	for _, s := range j.Steps {
		if !s.repeated {
			return r.divergence("its step " + s.Summary + ", which may have taken effect")
		}
	}
	if r.function.Workflow != nil && !failed && len(pending)+len(j.Sent) > 0 && !r.matchOutputs(e.Outputs) {
		return r.divergence("a message that it has sent")
	}
	if len(pending) == 0 {
		return ""
	}
	wait := slices.IndexFunc(pending, func(i IssuedStep) bool { return i.Step.Kind.IsWait() })
	switch size := j.Size(); {
	case size > MaxJournalBytes:
		return fmt.Sprintf("the responses and the recorded state reads of the handler take %d bytes, which exceeds the limit of %d MiB", size, MaxJournalBytes>>20)
	case len(j.Sent) > MaxSentMessages:
		return fmt.Sprintf("the handler sends %d messages before an await, which exceeds the limit of %d", len(j.Sent), MaxSentMessages)
	case wait >= 0 && len(pending) > 1:
		return fmt.Sprintf("the handler awaits %s concurrently with another step: await sleeps and signals one at a time, and use a timeout instead of a race", pending[wait].Step.Summary)
	}
	r.suspended, j.Reads, j.Pinned = true, r.reads, r.pinned
	return ""
}

// matchOutputs finds the output rows that no earlier call has emitted, and adds them to the journal. It reports whether
// the call has repeated all earlier rows.
func (r *Replay) matchOutputs(outputs []frame.Output) bool {
	earlier := sentRowsOf(r.journal)
	unsent, digests := earlier.match(r.outputs, outputs)
	r.unsent, r.journal.Sent = unsent, append(r.journal.Sent, digests...)
	return earlier.missing == 0
}

// EndCall publishes the log lines and metrics of a call, unless the call will be replayed.
func (r *Replay) EndCall() {
	r.active = false
	if !r.suspended {
		for _, report := range r.reports {
			report()
		}
	}
}

func (r *Replay) divergence(omitted string) string {
	cause := "a handler must depend only on its input, the state, the context and earlier responses, not on global variables or other sources of randomness"
	if r.journal.Module != r.module {
		cause = "the function was changed while the handler was suspended"
	}
	return fmt.Sprintf("the handler diverged on replay: it did not repeat %s; %s", omitted, cause)
}
