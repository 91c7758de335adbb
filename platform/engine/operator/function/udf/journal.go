package udf

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/record/functions"
)

// journal makes every call of a handler for the same cause see the same inputs. The order of its fields, and of those
// of journalStep, is stored; see compactFormat.
type journal struct {
	Clock   int64          `json:"clock"`
	Seed    uint64         `json:"seed"`
	Attempt uint32         `json:"attempt"`
	Module  string         `json:"module"`       // that started the handler
	ID      []byte         `json:"id,omitempty"` // the basis of its idempotency keys
	Steps   []*journalStep `json:"steps,omitempty"`
	// Reads and Scans have what the handler read from broadcast state and state with a TTL. A nil value was absent.
	Reads map[string][]byte      `json:"reads,omitempty"`
	Scans map[string]*pinnedScan `json:"scans,omitempty"`
	// Sent has a digest of each output row that a workflow has emitted.
	Sent []uint64 `json:"sent,omitempty"`
}

// journalStep is one step that a handler awaits.
type journalStep struct {
	Digest   []byte `json:"digest"`
	Summary  string `json:"summary"`
	Response []byte `json:"response,omitempty"` // in the ABI's encoding; nil until it arrives

	// Only workflows set the remaining fields.
	Kind    stepKind `json:"kind,omitempty"`
	Signal  string   `json:"signal,omitempty"`  // the type name that a signal step awaits
	Due     int64    `json:"due,omitempty"`     // the end of a sleep or a timeout
	Pending bool     `json:"pending,omitempty"` // it has started and has no response yet
	Resumed int64    `json:"resumed,omitempty"` // the handler's clock after a sleep or a signal

	issuedAs [sha256.Size]byte // the hash of the request as the guest encoded it; not stored
}

// stepKind is the field step of a request in the ABI.
type stepKind string

const (
	stepEndpoint stepKind = ""
	stepCall     stepKind = "call"
	stepSleep    stepKind = "sleep"
	stepSignal   stepKind = "signal"
)

// advancesClock reports whether the handler's clock moves to the completion of the step. Such a step is never concurrent
// with another, so every replay sees the same clock at the same point.
func (k stepKind) advancesClock() bool { return k == stepSleep || k == stepSignal }

// stepRequest is a step as a handler issues it.
type stepRequest struct {
	endpoint.Request
	Kind     stepKind `json:"step,omitempty"`
	Type     string   `json:"type,omitempty"` // of the callee
	ID       string   `json:"id,omitempty"`
	Typename string   `json:"typename,omitempty"` // of the call's message or of the signal
	Ms       *int64   `json:"ms,omitempty"`       // the duration of a sleep, or a timeout
}

// maxWait is the longest sleep or timeout.
const maxWait = 10 * 366 * 24 * time.Hour

func (r *stepRequest) callee() functions.Address { return functions.Address{Type: r.Type, ID: r.ID} }

func (r *stepRequest) String() string {
	switch r.Kind {
	case stepCall:
		return "call to " + r.callee().String()
	case stepSleep:
		return "sleep for " + r.duration().String()
	case stepSignal:
		return "signal " + r.Typename
	case stepEndpoint:
	}
	return r.Request.String()
}

func (r *stepRequest) duration() time.Duration {
	return time.Duration(max(*r.Ms, 0)) * time.Millisecond
}

func decodeRequest(encoded []byte) (*stepRequest, error) {
	r := &stepRequest{}
	body, err := decodeMessage(encoded, r)
	r.Body = bytes.Clone(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid request: %w", err)
	case r.Kind != stepEndpoint && r.Kind != stepCall && !r.Kind.advancesClock():
		return nil, fmt.Errorf("unknown step %q: upgrade Weir", r.Kind)
	case r.Kind == stepSleep && r.Ms == nil:
		return nil, errors.New("a sleep operation requires a duration")
	case r.Ms != nil && *r.Ms > maxWait.Milliseconds():
		return nil, fmt.Errorf("the sleep or timeout duration (%d ms) exceeds the limit of ten years", *r.Ms)
	}
	return r, nil
}

func (j *journal) size() int {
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

// encodeMessage returns the ABI's encoding of a request or response: a line of JSON, followed by the body.
func encodeMessage(head any, body []byte) []byte {
	return append(append(encodeJSON(head), '\n'), body...)
}

// decodeMessage is the inverse of encodeMessage. The body aliases encoded.
func decodeMessage(encoded []byte, head any) (body []byte, err error) {
	line, body, ok := bytes.Cut(encoded, []byte{'\n'})
	if !ok {
		return nil, errors.New("expected a JSON header line followed by a body")
	}
	return body, json.Unmarshal(line, head)
}

func encodeJSON(v any) []byte {
	encoded, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("udf: cannot encode a %T: %v", v, err))
	}
	return encoded
}

func encodeResponse(r endpoint.Response) []byte {
	if r.Headers == nil {
		r.Headers = map[string]string{}
	}
	return encodeMessage(r, r.Body)
}
