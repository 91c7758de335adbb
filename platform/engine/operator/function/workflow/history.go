package workflow

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
)

// Limits of a timeline.
const (
	MaxPreviewBytes = 4 << 10
	// MaxRetainedSteps is the number of last steps that remain after a run has ended.
	MaxRetainedSteps = 100
)

// Preview is the start of a value. Like history, it is stored: add fields only at the end.
type Preview struct {
	Typename string
	Size     int
	Start    []byte
}

func previewOf(typename string, value []byte) *Preview {
	return &Preview{typename, len(value), value[:min(len(value), MaxPreviewBytes)]}
}

// history is the part of a handler that its timeline shows.
type history struct {
	Module string
	Input  *Preview
	First  int // the number of the first of Steps
	Steps  []historyStep
}

type historyStep struct {
	Kind              replay.StepKind
	Summary           string
	Started, Finished int64
	Attempts          int
	LastError         string
	Input             []byte // an encoded Preview
	Outcome           []byte // in JSON; empty unless the step has completed
	Result            *Preview
}

// historyOf returns a handler's last steps. record reads its records in stateJournal.
func historyOf(h *handler, record func(name string) []byte, last int) (*history, error) {
	m := h.message
	if m == nil || m.headerOnly {
		m = &message{}
		if err := m.decode(record(messageRecord)); err != nil {
			return nil, err
		}
	}
	out := &history{Module: h.Journal.Module, Input: previewOf(m.Typename, m.value), First: max(len(h.Journal.Steps)-last, 0)}
	for _, s := range h.Journal.Steps[out.First:] {
		step := historyStep{Kind: s.Kind, Summary: s.Summary, Started: s.Started, Attempts: s.Attempts, LastError: s.LastError, Input: record(inputRecord(s.Number))}
		if head, value, ok := bytes.Cut(record(responseRecord(s.Number)), []byte{'\n'}); ok && !s.Pending {
			step.Finished, step.Outcome, step.Result = s.Resumed, bytes.Clone(head), previewOf("", value)
			step.Result.Start = bytes.Clone(step.Result.Start)
		}
		out.Steps = append(out.Steps, step)
	}
	return out, nil
}

// The states of a step, besides the codes of a failed one.
const (
	StepPending   = "pending"
	StepCompleted = "completed"
	StepAbandoned = "abandoned" // the handler has withdrawn it, or has ended first
)

// Step is an entry of a timeline. Times are in microseconds, or 0 if they are unknown.
type Step struct {
	Number                      int // from 1
	Kind, Summary, State, Error string
	Started, Finished, Due      int64
	Attempts, HTTPStatus        int
	Input, Result               *Preview // can be nil
}

func (s *historyStep) describe(number int) (out Step, err error) {
	out = Step{
		Number: number + 1, Kind: cmp.Or(string(s.Kind), "request"), Summary: s.Summary, State: StepAbandoned, Error: s.LastError,
		Started: s.Started, Finished: s.Finished, Attempts: s.Attempts,
	}
	if len(s.Input) > 0 {
		err = decodeCompact(s.Input, &out.Input)
	}
	if err != nil || len(s.Outcome) == 0 {
		return out, err
	}
	var o outcome
	err = json.Unmarshal(s.Outcome, &o)
	if out.State = StepCompleted; o.Error != "" {
		out.State, out.Error = cmp.Or(o.Code, codeFailed), o.Error
	}
	if o.Response != nil {
		out.HTTPStatus = o.Status
	}
	if s.Result != nil && s.Result.Size > 0 {
		out.Result = &Preview{o.Typename, s.Result.Size, s.Result.Start}
	}
	return out, err
}
