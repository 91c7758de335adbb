package replay

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/store/state"
)

// Journal makes every call of a handler for the same cause see the same inputs. The order of its fields, and of those
// of Step, is stored by workflows: add fields only at the end.
type Journal struct {
	Clock   int64   `json:"clock"`
	Seed    uint64  `json:"seed"`
	Attempt uint32  `json:"attempt"`
	Module  string  `json:"module"`       // that started the handler
	ID      []byte  `json:"id,omitempty"` // the basis of its idempotency keys
	Steps   []*Step `json:"steps,omitempty"`
	// Reads and Scans have what the handler read from broadcast state and state with a TTL. A nil value was absent.
	Reads map[string][]byte      `json:"reads,omitempty"`
	Scans map[string]*PinnedScan `json:"scans,omitempty"`
	// Sent has a digest of each output row that a workflow has emitted.
	Sent []uint64 `json:"sent,omitempty"`

	// Releases before ABI 1.6 ignore the remaining fields.
	Completed int   `json:"completed,omitempty"` // the order of the last completion
	Delivered int   `json:"delivered,omitempty"` // that of the last one before the handler's suspension
	Latest    int64 `json:"latest,omitempty"`    // the time of the last completion
	Pinned    int   `json:"-" codec:"pinned"`    // the size of Reads and Scans in bytes

	// Entropy is the key of the handler's random bytes; see wasmhost.StoredEntropy. Seed is only for the SDK's own generator.
	Entropy []byte `json:"entropy,omitempty"`

	// KeysByTarget selects the keys of RequestKey. A handler that has started without it keeps the keys of StepKey.
	KeysByTarget bool `json:"keys_by_target,omitempty" codec:"-"`

	completions []completion
}

// Step is one step that a handler awaits.
type Step struct {
	Digest   []byte `json:"digest"`
	Summary  string `json:"summary"`
	Response []byte `json:"response,omitempty"` // in the ABI's encoding; nil until it arrives

	// Only workflows set the remaining fields.
	Kind    StepKind `json:"kind,omitempty"`
	Signal  string   `json:"signal,omitempty"`  // the type name that a signal step awaits
	Due     int64    `json:"due,omitempty"`     // the end of a sleep or a timeout
	Pending bool     `json:"pending,omitempty"` // it has started and has no response yet
	Resumed int64    `json:"resumed,omitempty"` // the handler's clock after it, or 0 if it leaves the clock

	// Releases before ABI 1.6 ignore the remaining fields.
	Callee    string `json:"callee,omitempty"`    // of a call that is pending or has timed out
	Failed    bool   `json:"failed,omitempty"`    // a retry of the handler can run it again
	Canceling bool   `json:"canceling,omitempty"` // a request whose current attempt is its last
	Sent      int    `json:"sent,omitempty"`      // the length of Journal.Sent when it started
	Restarts  int    `json:"restarts,omitempty"`  // of the handler from a step, before this one started
	Order     int    `json:"order,omitempty"`     // of its completion, from 1
	Handled   bool   `json:"handled,omitempty"`   // the handler has reacted to its failure
	Retrying  bool   `json:"retrying,omitempty"`  // its failure is withheld from the handler, so that it starts again
	Started   int64  `json:"started,omitempty"`
	Attempts  int    `json:"attempts,omitempty"`
	LastError string `json:"last_error,omitempty"` // of an attempt
	TimedOut  bool   `json:"timed_out,omitempty"`

	Number   int               `json:"-" codec:"-"` // in the journal of a workflow
	index    int               // in the current Execution
	dropped  bool              // the current Execution has withdrawn it
	repeated bool              // the current call has issued it; not stored
	issuedAs [sha256.Size]byte // the hash of the request as the guest encoded it; not stored
}

// Size returns the approximate size of the journal, which can be nil, in bytes.
func (j *Journal) Size() int {
	if j == nil {
		return 0
	}
	n := 8 * len(j.Sent)
	for _, s := range j.Steps {
		n += len(s.Digest) + len(s.Summary) + len(s.Response)
	}
	for name, value := range j.Reads {
		n += len(name) + len(value)
	}
	for _, s := range j.Scans {
		for _, e := range s.Entries {
			n += len(e.Key) + len(e.Value)
		}
	}
	return n
}

// EncodeMessage returns the ABI's encoding of a request or response: a line of JSON, followed by the body.
func EncodeMessage(head any, body []byte) []byte {
	return append(append(EncodeJSON(head), '\n'), body...)
}

// DecodeMessage is the inverse of EncodeMessage. The body aliases encoded.
func DecodeMessage(encoded []byte, head any) (body []byte, err error) {
	line, body, ok := bytes.Cut(encoded, []byte{'\n'})
	if !ok {
		return nil, errors.New("expected a JSON header line followed by a body")
	}
	return body, json.Unmarshal(line, head)
}

// EncodeJSON encodes plain data, which cannot fail.
func EncodeJSON(v any) []byte {
	encoded, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("replay: cannot encode a %T: %v", v, err))
	}
	return encoded
}

// EncodeResponse returns the ABI's encoding of an endpoint's response.
func EncodeResponse(r endpoint.Response) []byte {
	if r.Headers == nil {
		r.Headers = map[string]string{}
	}
	return EncodeMessage(r, r.Body)
}

// StepKey returns the idempotency key of a step.
func (j *Journal) StepKey(number int) string {
	basis := fmt.Appendf(nil, "%x %d %x", j.ID, number, j.Steps[number].Digest)
	if restarts := j.Steps[number].Restarts; restarts > 0 {
		basis = fmt.Appendf(basis, " %d", restarts)
	}
	key := sha256.Sum256(basis)
	return hex.EncodeToString(key[:16])
}

// RequestKey returns the idempotency key of a step whose request is not stored. It does not depend on the query, the headers and the
// body, which can contain the time or a random number that differs after a crash.
func (j *Journal) RequestKey(number int, r *endpoint.Request) string {
	if !j.KeysByTarget {
		return j.StepKey(number)
	}
	path, _, _ := strings.Cut(r.Path, "?")
	key := sha256.Sum256(fmt.Appendf(nil, "%x %d %q %q %q", j.ID, number, r.Endpoint, r.Method, path))
	return hex.EncodeToString(key[:16])
}

// CodeVersion identifies, together with the journal's module, the code on which a handler has started. The order of its
// fields is stored; see Journal.
type CodeVersion struct {
	Function string `json:"function"`
	Config   string `json:"config,omitempty"`
	// Shapes has the stored schema of each state for which it differs from the function's own. Stored field IDs are never
	// reused, so the schema stays valid in later revisions.
	Shapes map[string]string `json:"shapes,omitempty"`
}

// Equal reports whether two versions are the same.
func (v *CodeVersion) Equal(other *CodeVersion) bool {
	return v.Function == other.Function && v.Config == other.Config && maps.Equal(v.Shapes, other.Shapes)
}

// PendingMarker is the timer of each key that has a stored queue or a workflow's pending request. See async.MarkerTime.
var PendingMarker = state.Timer{Kind: state.EventTime, Name: math.MaxUint16, Time: async.MarkerTime}
