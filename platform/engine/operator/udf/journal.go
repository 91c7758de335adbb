package udf

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/store/state"
)

// journal makes every call of a handler for the same cause see the same inputs.
type journal struct {
	Clock   int64          `json:"clock"`
	Seed    uint64         `json:"seed"`
	Attempt uint32         `json:"attempt"`
	Module  string         `json:"module"`       // that started the handler
	ID      []byte         `json:"id,omitempty"` // see awaiter.identify
	Steps   []*journalStep `json:"steps,omitempty"`
	// Reads has the values that the handler read from states with a TTL, which may expire while it is suspended. A nil
	// value was absent.
	Reads map[string][]byte `json:"reads,omitempty"`
}

// journalStep is one request. The request itself is not stored, because a replay produces it again.
type journalStep struct {
	Digest   []byte `json:"digest"`
	Summary  string `json:"summary"`
	Response []byte `json:"response,omitempty"` // in the ABI's encoding; nil until it arrives
}

const (
	maxSummaryBytes = 200
	// maxDeferredReports bounds the log lines and metrics of one call of a function that awaits.
	maxDeferredReports = 10_000
)

func (j *journal) size() int {
	if j == nil {
		return 0
	}
	n := 0
	for _, s := range j.Steps {
		n += len(s.Digest) + len(s.Summary) + len(s.Response)
	}
	for name, value := range j.Reads {
		n += len(name) + len(value)
	}
	return n
}

// handlerRun records what a handler does during one call.
type handlerRun struct {
	queue     *keyQueue
	issued    []issuedRequest // in the handler's order
	reads     map[string][]byte
	reports   []func() // log lines and metrics, which are dropped if the call is replayed
	active    bool     // a call is in progress
	suspended bool
}

type issuedRequest struct {
	request *endpoint.Request
	step    *journalStep
}

func (r *handlerRun) journal() *journal { return r.queue.Running.Journal }

func (r *handlerRun) uses(s *journalStep) bool {
	return slices.ContainsFunc(r.issued, func(i issuedRequest) bool { return i.step == s })
}

// beginCall starts the record of a call and returns its random seed.
func (a *awaiter) beginCall() uint64 {
	r := &a.run
	r.issued, r.reports, r.active = r.issued[:0], r.reports[:0], true
	return r.journal().Seed
}

// issue registers a request of the running handler. Steps are matched by content, not by position, because concurrent
// branches of a handler can interleave differently once more responses are available.
func (a *awaiter) issue(encoded []byte) error {
	r := &a.run
	request, err := decodeRequest(encoded)
	switch {
	case err != nil:
		return err
	case !r.active:
		return errors.New("only a handler can issue requests")
	case a.clients[request.Endpoint] == nil:
		return fmt.Errorf("function %s does not declare the endpoint %q", a.function.Name, request.Endpoint)
	case len(r.issued) == MaxSteps:
		return fmt.Errorf("the handler exceeds the limit of %d requests per row or timer", MaxSteps)
	}
	digest := sha256.Sum256(encodeMessage(request, request.Body))
	for _, s := range r.journal().Steps {
		if bytes.Equal(s.Digest, digest[:16]) && !r.uses(s) {
			r.issued = append(r.issued, issuedRequest{request, s})
			return nil
		}
	}
	r.issued = append(r.issued, issuedRequest{request, &journalStep{Digest: digest[:16], Summary: fmt.Sprintf("%.*s", maxSummaryBytes, request)}})
	return nil
}

// response returns the response to a request of the running handler, or nil if it has not arrived.
func (a *awaiter) response(number []byte) ([]byte, error) {
	if len(number) != 4 || int(binary.LittleEndian.Uint32(number)) >= len(a.run.issued) {
		return nil, fmt.Errorf("invalid request number %x: the handler has issued %d requests", number, len(a.run.issued))
	}
	return a.run.issued[binary.LittleEndian.Uint32(number)].step.Response, nil
}

// pin returns the value that a read of a state with a TTL first returned to the running handler.
func (a *awaiter) pin(id state.ID, entry, value []byte, ok bool) ([]byte, bool) {
	s := &a.function.State[id]
	if s.TTLMs == 0 {
		return value, ok
	}
	name := fmt.Sprintf("%s %x", s.Name, entry)
	if pinned, found := a.run.reads[name]; found {
		return pinned, pinned != nil
	}
	if a.run.reads == nil {
		a.run.reads = map[string][]byte{}
	}
	a.run.reads[name] = nil
	if ok {
		a.run.reads[name] = append([]byte{}, value...)
	}
	return value, ok
}

func (a *awaiter) deferReport(report func()) {
	if len(a.run.reports) < maxDeferredReports {
		a.run.reports = append(a.run.reports, report)
	}
}

// finishCall decides the outcome of a call that did not trap. The effects apply only if it returns neither result.
func (a *awaiter) finishCall() (suspended bool, refused *refusal) {
	r, j := &a.run, a.run.journal()
	pending := slices.ContainsFunc(r.issued, func(i issuedRequest) bool { return i.step.Response == nil })
	if !pending && a.o.effects.Status == abi.StatusFailed {
		return false, nil // the handler's own error explains any missing steps
	}
	for _, s := range j.Steps {
		if !r.uses(s) {
			return false, &refusal{reason: a.divergence(s)}
		}
	}
	if size := j.size(); pending && size > MaxJournalBytes {
		return false, &refusal{reason: fmt.Sprintf("the handler has received %d bytes of responses, which exceeds the limit of %d MiB", size, MaxJournalBytes>>20)}
	}
	r.suspended = pending
	return pending, nil
}

// endCall publishes the log lines and metrics of a call, unless the call will be replayed.
func (a *awaiter) endCall() {
	a.run.active = false
	if !a.run.suspended {
		for _, report := range a.run.reports {
			report()
		}
	}
}

func (a *awaiter) divergence(s *journalStep) string {
	cause := "a request must depend only on the row, the state, the context and earlier responses, not on global variables or other sources of randomness"
	if a.run.journal().Module != a.o.config.Module {
		cause = "the function was changed while the handler was suspended"
	}
	return fmt.Sprintf("the handler diverged on replay: it did not repeat its request %s, which may have been sent; %s", s.Summary, cause)
}

// encodeMessage returns the ABI's encoding of a request or response: a line of JSON, followed by the body.
func encodeMessage(head any, body []byte) []byte {
	line, err := json.Marshal(head)
	if err != nil {
		panic(fmt.Sprintf("udf: cannot encode a %T: %v", head, err))
	}
	return append(append(line, '\n'), body...)
}

func encodeResponse(r endpoint.Response) []byte {
	if r.Headers == nil {
		r.Headers = map[string]string{}
	}
	return encodeMessage(r, r.Body)
}

func decodeRequest(encoded []byte) (*endpoint.Request, error) {
	line, body, ok := bytes.Cut(encoded, []byte{'\n'})
	if !ok {
		return nil, errors.New("invalid request: expected a line of JSON, followed by the body")
	}
	r := &endpoint.Request{Body: bytes.Clone(body)}
	if err := json.Unmarshal(line, r); err != nil {
		return nil, fmt.Errorf("invalid request: %w", err)
	}
	return r, nil
}
