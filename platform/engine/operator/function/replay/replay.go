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
	"strconv"

	"github.com/cespare/xxhash/v2"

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
	module   string
	journal  *Journal
	readOnly bool

	issued    []IssuedStep // in the handler's order
	steps     int          // in issued, without clock requests
	next      int          // the first step of the journal that the call has not repeated
	reads     map[string][]byte
	cursor    cursor
	unsent    [][]int32
	reports   []func() // log lines and metrics, which are dropped if the call is replayed
	active    bool     // a call is in progress
	suspended bool
}

// New returns a Replay for a function of the module with the given digest.
func New(f *manifest.Function, module string) *Replay { return &Replay{function: f, module: module} }

// IssuedStep is a step of the last call.
type IssuedStep struct {
	Request *Request // can be nil if the step has a response
	Step    *Step
}

// Use selects the handler of the next calls. A read-only handler cannot await.
func (r *Replay) Use(j *Journal, readOnly bool) {
	r.journal, r.readOnly, r.suspended, r.reads = j, readOnly, false, maps.Clone(j.Reads)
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
	identity := *request
	identity.Invalid = "" // its wording can change with the code
	digest := sha256.Sum256(EncodeMessage(&identity, request.Body))
	step := r.unrepeated(digest[:16])
	if step == nil {
		step = &Step{Digest: digest[:16], Summary: fmt.Sprintf("%.*s", maxSummaryBytes, request), Kind: request.Kind}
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

// clockPrefix starts the request by which a workflow sets the sandbox's clock. It has a number, but is not in the journal.
const clockPrefix = "{\"step\":\"clock\"}\n"

var clockStep = &Step{Response: []byte("{}\n")}

// IssueClock returns the time of a request that sets the clock, or false for any other request.
func (r *Replay) IssueClock(encoded []byte) (micros int64, ok bool) {
	body, ok := bytes.CutPrefix(encoded, []byte(clockPrefix))
	if !ok || !r.active || len(r.issued) >= 2*r.steps {
		return 0, false
	}
	micros, err := strconv.ParseInt(string(body), 10, 64)
	r.issued = append(r.issued, IssuedStep{Step: clockStep})
	return micros, err == nil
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

func (r *Replay) checkStep(request *Request) error {
	f := r.function
	switch {
	case !r.active:
		return errors.New("only a handler can issue requests")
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
	wait := slices.IndexFunc(pending, func(i IssuedStep) bool { return i.Step.Kind.AdvancesClock() })
	switch size := j.Size(); {
	case size > MaxJournalBytes:
		return fmt.Sprintf("the responses and the recorded state reads of the handler take %d bytes, which exceeds the limit of %d MiB", size, MaxJournalBytes>>20)
	case len(j.Sent) > MaxSentMessages:
		return fmt.Sprintf("the handler sends %d messages before an await, which exceeds the limit of %d", len(j.Sent), MaxSentMessages)
	case wait >= 0 && len(pending) > 1:
		return fmt.Sprintf("the handler awaits %s concurrently with another step: await sleeps and signals one at a time, and use a timeout instead of a race", pending[wait].Step.Summary)
	}
	r.suspended, j.Reads = true, r.reads
	return ""
}

// matchOutputs finds the output rows that no earlier call has emitted, and adds them to the journal. It reports whether
// the call has repeated all earlier rows.
func (r *Replay) matchOutputs(outputs []frame.Output) bool {
	j, schemas := r.journal, r.function.Signature().Outputs
	earlier, missing := map[uint64]int{}, len(j.Sent)
	for _, digest := range j.Sent {
		earlier[digest]++
	}
	r.unsent = make([][]int32, len(outputs))
	var encoded []byte
	for i := range outputs {
		for row := range outputs[i].Rows {
			encoded = appendRow(append(encoded[:0], byte(i)), schemas[i], outputs[i].Columns, row)
			if digest := xxhash.Sum64(encoded); earlier[digest] > 0 {
				earlier[digest]--
				missing--
			} else {
				r.unsent[i], j.Sent = append(r.unsent[i], int32(row)), append(j.Sent, digest)
			}
		}
	}
	return missing == 0
}

// appendRow appends an unambiguous encoding of a stateful function's output row.
func appendRow(dst []byte, s *schema.Schema, columns []frame.Column, row int) []byte {
	for i := range columns {
		switch c, kind := &columns[i], s.Fields[i].Type.Kind; {
		case c.Null(row):
			dst = append(dst, 0)
		case kind == schema.Utf8 || kind == schema.Binary:
			dst = append(binary.AppendUvarint(dst, uint64(len(c.BytesAt(row)))+1), c.BytesAt(row)...)
		default:
			dst = binary.AppendVarint(append(dst, 1), c.IntAt(row))
		}
	}
	return dst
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
