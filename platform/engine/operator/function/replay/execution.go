package replay

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/functions"
)

// Limits of an Execution.
const (
	MaxExecutionMessages = 1_000_000
	MaxProgressBytes     = 64 << 10
)

// Execution is one call of a workflow's handler of ABI 1.6, which receives the completions of its steps one at a time, in
// the order of the journal. The call can outlast any number of suspensions, and the handler cannot tell whether a
// completion is new or replayed. See ADR 169.
//
// An Execution does not change the stored steps or messages. It collects a Turn, which the engine applies as a whole.
type Execution struct {
	*Replay
	// Records can be replaced whenever the call is not running.
	Records Records

	indexed  []*Step            // by their index in this call
	missing  int                // steps of the journal that the call has not repeated
	byDigest map[string][]*Step // those steps, if the call has left their order
	sent     sentRows
	position int   // in the journal's completions
	last     *Step // whose completion the handler is reacting to
	live     bool  // no earlier call has been suspended after this point
	turn     Turn
	stamped  int // the steps of the turn that precede the last wait
	diverged string
}

// Records reads the values that are stored apart from a journal, in the ABI's encoding.
type Records interface {
	Response(number int) []byte
	// Progress returns that of the address's suspended handler, or nil.
	Progress() []byte
}

// Turn is what a handler has done since its last suspension.
type Turn struct {
	Steps     []IssuedStep // new steps, and steps that must start again
	Withdrawn []*Step
	Handled   []*Step  // failed steps to which it has reacted with a step or a message
	Sent      []uint64 // the digests of its new output rows
	Reacted   int      // the order of the last completion to which it has reacted, or 0
	Progress  []byte
	// Returned is set if the handler has returned, and Continue is then the message with which it continues as new.
	Returned bool
	Continue *Request
}

// NextRequest is the request for the next completion.
const NextRequest = "{\"step\":\"next\"}\n"

var (
	acknowledgment = []byte("{}\n")
	noProgress     = []byte("{\"typename\":\"\"}\n")
)

// Begin starts a call of the handler that Use has selected, and returns its random seed.
func (e *Execution) Begin() uint64 {
	j := e.journal
	*e = Execution{Replay: e.Replay, Records: e.Records, missing: len(j.Steps), sent: sentRowsOf(j), live: j.ID == nil}
	return e.BeginCall()
}

// Request handles any request except NextRequest, and returns its response. It reports whether the request is a step.
func (e *Execution) Request(encoded []byte) (response []byte, isStep bool, _ error) {
	issuedAs := sha256.Sum256(encoded)
	if s := e.expected(); s != nil && s.issuedAs == issuedAs && s.started() {
		e.addStep(s, nil)
		return acknowledgment, true, nil
	}
	r, err := DecodeRequest(encoded)
	switch {
	case err != nil:
		return nil, false, err
	case r.Index < 0 || r.Index >= len(e.indexed) && (r.Kind == requestWithdraw || r.Invalid != ""):
		return nil, false, fmt.Errorf("invalid step index %d: the handler has started %d steps", r.Index, len(e.indexed))
	case !r.Kind.isStep():
		response, err = e.direct(r)
		return response, false, err
	}
	if err := e.checkStep(r); err != nil {
		return nil, false, err
	}
	if r.Invalid != "" {
		r.Index = e.indexed[r.Index].Number
	}
	digest := r.digest()
	s := e.match(digest)
	if s == nil {
		s = newStep(r, digest)
	}
	s.issuedAs = issuedAs
	e.addStep(s, r)
	return acknowledgment, true, nil
}

// direct handles a request that is not a step.
func (e *Execution) direct(r *Request) ([]byte, error) {
	switch {
	case r.Kind == requestProgress && !e.readOnly:
		return nil, errors.New("only a read-only handler can read the progress")
	case r.Kind == requestProgress:
		if progress := e.Records.Progress(); progress != nil {
			return progress, nil
		}
		return noProgress, nil
	case e.readOnly:
		return nil, errors.New("a read-only handler cannot publish progress or continue as new")
	case r.Kind == requestWithdraw:
		e.withdraw(e.indexed[r.Index])
	case len(r.Typename) > functions.MaxTypenameBytes || functions.Internal(r.Typename):
		return nil, fmt.Errorf("the type name is reserved or exceeds the limit of %d bytes", functions.MaxTypenameBytes)
	case r.Kind == requestContinue:
		e.turn.Continue = r
	case r.Kind != requestPublish:
		return nil, r.Kind.unknown()
	case len(r.Body) > MaxProgressBytes:
		return nil, fmt.Errorf("the progress is %d bytes long, but the limit is %d", len(r.Body), MaxProgressBytes)
	default:
		e.turn.Progress = EncodeMessage(map[string]string{"typename": r.Typename}, r.Body)
	}
	return acknowledgment, nil
}

func (e *Execution) withdraw(s *Step) {
	if s.Kind.IsWait() && !s.dropped {
		s.dropped, e.turn.Withdrawn = true, append(e.turn.Withdrawn, s)
	}
}

// expected returns the journal's first step that the call has not repeated, or nil.
func (e *Execution) expected() *Step {
	if e.missing == 0 {
		return nil
	}
	for e.journal.Steps[e.next].repeated {
		e.next++
	}
	return e.journal.Steps[e.next]
}

// match returns the first such step with a digest, or nil. Matching by content tolerates a fan-out over an unordered map.
func (e *Execution) match(digest []byte) *Step {
	if s := e.expected(); s == nil || bytes.Equal(s.Digest, digest) {
		return s
	}
	if e.byDigest == nil {
		e.byDigest = map[string][]*Step{}
		for _, s := range e.journal.Steps[e.next:] {
			e.byDigest[string(s.Digest)] = append(e.byDigest[string(s.Digest)], s)
		}
	}
	candidates := e.byDigest[string(digest)]
	i := slices.IndexFunc(candidates, func(s *Step) bool { return !s.repeated })
	if i < 0 {
		return nil
	}
	e.byDigest[string(digest)] = candidates[i+1:]
	return candidates[i]
}

func (e *Execution) addStep(s *Step, r *Request) {
	s.repeated, s.dropped, s.index = true, false, len(e.indexed)
	e.indexed, e.steps = append(e.indexed, s), e.steps+1
	if s.Number == Unnumbered {
		e.react()
	} else {
		e.missing--
	}
	if !s.started() {
		e.turn.Steps = append(e.turn.Steps, IssuedStep{r, s})
	}
}

func (e *Execution) react() {
	if s := e.last; s != nil && e.turn.Reacted != s.Order {
		if e.turn.Reacted = s.Order; s.Failed || s.TimedOut {
			e.turn.Handled = append(e.turn.Handled, s)
		}
	}
}

// Output returns, by output, the rows that no earlier call has emitted.
func (e *Execution) Output(outputs []frame.Output) ([][]int32, error) {
	unsent, digests := e.sent.match(e.outputs, outputs)
	if len(digests) > 0 {
		e.react()
	}
	if e.turn.Sent = append(e.turn.Sent, digests...); len(e.journal.Sent)+len(e.turn.Sent) > MaxExecutionMessages {
		return nil, fmt.Errorf("the handler exceeded the limit of %d messages; continue as new before that", MaxExecutionMessages)
	}
	return unsent, nil
}

// Next returns the next completion and its time, or nil if the handler must be suspended.
func (e *Execution) Next() (completion []byte, time int64) {
	j := e.journal
	e.stamp()
	for ; e.position < len(j.completions); e.position++ {
		c := j.completions[e.position]
		s := c.step
		switch {
		case s.Order != c.order || s.Retrying || s.repeated && s.dropped:
			continue
		case !s.repeated:
			return nil, 0 // Check reports the divergence
		}
		e.last, e.live = s, e.live || c.order > j.Delivered
		e.position++
		stored := bytes.TrimPrefix(e.Records.Response(s.Number), []byte("{"))
		return slices.Concat([]byte(`{"index":`+strconv.Itoa(s.index)+","), stored), s.Resumed
	}
	return nil, 0
}

// Behind reports whether the journal has further completions.
func (e *Execution) Behind() bool { return e.position < len(e.journal.completions) }

// stamp records how many messages precede the new steps.
func (e *Execution) stamp() {
	for ; e.stamped < len(e.turn.Steps); e.stamped++ {
		if s := e.turn.Steps[e.stamped].Step; s.Number == Unnumbered {
			s.Sent = len(e.journal.Sent) + len(e.turn.Sent)
		}
	}
}

// Return records that the handler has returned. It reports whether all of its requests have completed.
func (e *Execution) Return() (complete bool) {
	e.stamp()
	e.turn.Returned, complete = true, true
	for _, s := range e.indexed {
		if s.Order == 0 || s.Retrying {
			e.withdraw(s)
			complete = complete && s.Kind != StepEndpoint
		}
	}
	return complete
}

// Check returns the reason why the turn must not be applied, or "".
func (e *Execution) Check() (failure string) {
	switch {
	case e.missing > 0:
		e.diverged = e.divergence("its step " + e.expected().Summary + ", which may have taken effect")
	case e.sent.missing > 0:
		e.diverged = e.divergence("a message that it has sent")
	case e.pinned > MaxJournalBytes:
		return fmt.Sprintf("the recorded state reads of the handler take %d bytes, which exceeds the limit of %d MiB", e.pinned, MaxJournalBytes>>20)
	}
	return e.diverged
}

// Diverged reports whether Check has found that the call does not repeat the journal.
func (e *Execution) Diverged() bool { return e.diverged != "" }

// TakeTurn ends the turn.
func (e *Execution) TakeTurn() Turn {
	t := e.turn
	e.turn, e.stamped = Turn{Continue: t.Continue}, 0
	e.journal.Reads, e.journal.Pinned = e.reads, e.pinned
	return t
}

// Report defers a log line or a metric to PublishReports, unless an earlier call has published it.
func (e *Execution) Report(publish func()) {
	if e.live || !e.active {
		e.Replay.Report(publish)
	}
}

// PublishReports publishes the deferred log lines and metrics.
func (e *Execution) PublishReports() {
	for _, report := range e.reports {
		report()
	}
	e.reports = nil
}

// Active reports whether a call has begun and has not ended.
func (e *Execution) Active() bool { return e.active }

// End ends the call.
func (e *Execution) End() { e.active = false }
