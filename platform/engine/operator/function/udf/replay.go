package udf

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
)

// Limits for a single handler that awaits steps.
const (
	MaxSteps        = 256
	MaxJournalBytes = 16 << 20
	// MaxSentMessages bounds the messages and egress records that a workflow's handler sends before its last await.
	MaxSentMessages = 10_000

	maxSummaryBytes = 200
	// maxDeferredReports bounds the log lines and metrics of one call.
	maxDeferredReports = 10_000
)

// replay runs one handler against its journal, and records what the handler does.
type replay struct {
	o        *Operator
	function *manifest.Function
	journal  *journal
	readOnly bool // the handler cannot await, and its state changes are discarded
	canceled bool // the handler's failure does not fail the job

	issued    []issuedStep // in the handler's order
	reads     map[string][]byte
	unsent    [][]int32 // by output, the rows that no earlier call has emitted; nil means all rows
	reports   []func()  // log lines and metrics, which are dropped if the call is replayed
	active    bool      // a call is in progress
	suspended bool
}

type issuedStep struct {
	request *stepRequest // can be nil if the step has a response
	step    *journalStep
}

// newJournal returns the journal of a handler that starts now.
func (o *Operator) newJournal() *journal {
	return &journal{Clock: o.ctx.Clock(), Seed: o.rng.Uint64(), Attempt: uint32(o.ctx.Attempt), Module: o.config.Module}
}

// use selects the handler of the next calls.
func (r *replay) use(j *journal) {
	r.journal, r.suspended, r.reads = j, false, maps.Clone(j.Reads)
	r.o.clock, r.o.call.Attempt = j.Clock, j.Attempt
}

func (r *replay) repeated(s *journalStep) bool {
	return slices.ContainsFunc(r.issued, func(i issuedStep) bool { return i.step == s })
}

// beginCall starts the record of a call and returns its random seed.
func (r *replay) beginCall() uint64 {
	r.issued, r.reports, r.unsent, r.active = r.issued[:0], r.reports[:0], nil, true
	if r.o.copies != nil {
		r.o.call.Broadcast = versions.Add(1) // the guest must not answer reads from its cache, which ignores the journal
	}
	return r.journal.Seed
}

// issue registers a step of the running handler. Steps are matched by content, not by position, because concurrent
// branches of a handler can interleave differently once more responses are available.
func (r *replay) issue(encoded []byte) error {
	issuedAs := sha256.Sum256(encoded)
	if s := r.answered(issuedAs); s != nil {
		r.issued = append(r.issued, issuedStep{step: s})
		return nil
	}
	request, err := decodeRequest(encoded)
	if err == nil {
		err = r.checkStep(request)
	}
	if err != nil {
		return err
	}
	digest := sha256.Sum256(encodeMessage(request, request.Body))
	step := r.unrepeated(digest[:16])
	if step == nil {
		step = &journalStep{Digest: digest[:16], Summary: fmt.Sprintf("%.*s", maxSummaryBytes, request), Kind: request.Kind}
	}
	step.issuedAs = issuedAs
	r.issued = append(r.issued, issuedStep{request, step})
	return nil
}

// unrepeated returns the journal's first step with a digest that the current call has not issued, or nil.
func (r *replay) unrepeated(digest []byte) *journalStep {
	for _, s := range r.journal.Steps {
		if bytes.Equal(s.Digest, digest) && !r.repeated(s) {
			return s
		}
	}
	return nil
}

// answered finds a step that has a response without decoding its request. It returns nil if that is not possible.
func (r *replay) answered(issuedAs [sha256.Size]byte) *journalStep {
	if !r.active {
		return nil
	}
	if i := slices.IndexFunc(r.journal.Steps, func(s *journalStep) bool { return s.issuedAs == issuedAs }); i >= 0 {
		if s := r.unrepeated(r.journal.Steps[i].Digest); s != nil && s.Response != nil {
			return s
		}
	}
	return nil
}

func (r *replay) checkStep(request *stepRequest) error {
	f := r.function
	switch {
	case !r.active:
		return errors.New("only a handler can issue requests")
	case r.readOnly:
		return errors.New("a read-only handler cannot await operations")
	case request.Kind == stepEndpoint && !slices.Contains(f.Endpoints, request.Endpoint):
		return fmt.Errorf("function %s does not declare the endpoint %q", f.Name, request.Endpoint)
	case request.Kind != stepEndpoint && f.Workflow == nil:
		return fmt.Errorf("function %s is not a workflow, so it can await only endpoint calls", f.Name)
	case request.Kind == stepSignal && !slices.Contains(f.Workflow.Signals, request.Typename):
		return fmt.Errorf("function %s does not declare the signal %q", f.Name, request.Typename)
	case len(r.issued) == MaxSteps:
		return fmt.Errorf("the handler exceeded the limit of %d steps (requests, calls, sleeps and signals)", MaxSteps)
	}
	return nil
}

// response returns the response to a step of the running handler, or nil if it has not arrived.
func (r *replay) response(number []byte) ([]byte, error) {
	if len(number) != 4 || int(binary.LittleEndian.Uint32(number)) >= len(r.issued) {
		return nil, fmt.Errorf("invalid request number %x: the handler has issued %d requests", number, len(r.issued))
	}
	step := r.issued[binary.LittleEndian.Uint32(number)].step
	if step.Resumed != 0 {
		r.o.guest.instance.SetClock(step.Resumed)
	}
	return step.Response, nil
}

func (r *replay) deferReport(report func()) {
	if len(r.reports) < maxDeferredReports {
		r.reports = append(r.reports, report)
	}
}

// pending returns the steps of the last call that have no response.
func (r *replay) pending() []issuedStep {
	return slices.DeleteFunc(slices.Clone(r.issued), func(i issuedStep) bool { return i.step.Response != nil })
}

// finishCall decides the outcome of a call that did not trap. The effects apply only if it returns neither result.
func (r *replay) finishCall() (suspended bool, refused *refusal) {
	j, pending, failed := r.journal, r.pending(), r.o.effects.Status == abi.StatusFailed
	if len(pending) == 0 && failed {
		return false, nil // the handler's own error explains any missing steps
	}
	for _, s := range j.Steps {
		if !r.repeated(s) {
			return false, r.divergence("its step " + s.Summary + ", which may have taken effect")
		}
	}
	if r.function.Workflow != nil && !failed && len(pending)+len(j.Sent) > 0 && !r.matchOutputs() {
		return false, r.divergence("a message that it has sent")
	}
	if len(pending) == 0 {
		return false, nil
	}
	wait := slices.IndexFunc(pending, func(i issuedStep) bool { return i.step.Kind.advancesClock() })
	switch size := j.size(); {
	case size > MaxJournalBytes:
		return false, &refusal{reason: fmt.Sprintf("the responses and the recorded state reads of the handler take %d bytes, which exceeds the limit of %d MiB", size, MaxJournalBytes>>20)}
	case len(j.Sent) > MaxSentMessages:
		return false, &refusal{reason: fmt.Sprintf("the handler sends %d messages before an await, which exceeds the limit of %d", len(j.Sent), MaxSentMessages)}
	case wait >= 0 && len(pending) > 1:
		return false, &refusal{reason: fmt.Sprintf("the handler awaits %s concurrently with another step: await sleeps and signals one at a time, and use a timeout instead of a race", pending[wait].step.Summary)}
	}
	r.suspended, j.Reads = true, r.reads
	return true, nil
}

// matchOutputs finds the output rows that no earlier call has emitted, and adds them to the journal. It reports whether
// the call has repeated all earlier rows.
func (r *replay) matchOutputs() bool {
	j, outputs := r.journal, r.o.effects.Outputs
	earlier, missing := map[uint64]int{}, len(j.Sent)
	for _, digest := range j.Sent {
		earlier[digest]++
	}
	r.unsent = make([][]int32, len(outputs))
	var encoded []byte
	for i := range outputs {
		for row := range outputs[i].Rows {
			encoded = appendRow(append(encoded[:0], byte(i)), r.o.sig.Outputs[i], outputs[i].Columns, row)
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

// endCall publishes the log lines and metrics of a call, unless the call will be replayed.
func (r *replay) endCall() {
	r.active = false
	if !r.suspended {
		for _, report := range r.reports {
			report()
		}
	}
}

func (r *replay) divergence(omitted string) *refusal {
	cause := "a handler must depend only on its input, the state, the context and earlier responses, not on global variables or other sources of randomness"
	if r.journal.Module != r.o.config.Module {
		cause = "the function was changed while the handler was suspended"
	}
	return &refusal{reason: fmt.Sprintf("the handler diverged on replay: it did not repeat %s; %s", omitted, cause)}
}
