package workflow

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// Description is a run, a suspended handler, or both if that run has started that handler.
type Description struct {
	Run     *functions.Run
	Handler *functions.WorkflowStatus

	Module          string
	Input, Progress *Preview // can be nil
	Result          []byte
	HasFailedSteps  bool // that a retry would repeat
	StepCount       int
	Steps           []Step
	// BlockedBy lists the callees if the handler awaits only calls without a timeout, the first of them since BlockedSince.
	BlockedBy    []string
	BlockedSince int64
}

// Inspector describes one address from its entries in a checkpoint. The zero value is empty, and omits the steps.
type Inspector struct {
	// LastSteps is the length of the timelines.
	LastSteps int

	status         []byte
	journal, inbox map[string]storedRecord
}

// storedRecord can lack the end of a response.
type storedRecord struct {
	start []byte
	size  int
}

// Add copies what it needs of an entry. The entries of a state must be added in order.
func (in *Inspector) Add(e *state.Entry) {
	if e.State == functions.WorkflowStatusState {
		in.status = bytes.Clone(e.Value)
	}
	if len(e.Sub) < 2 {
		return
	}
	name, part, records, value := string(e.Sub[:len(e.Sub)-1]), int(e.Sub[len(e.Sub)-1]), &in.journal, e.Value
	switch kind := name[:1]; {
	case e.State == inboxStateName && slices.Contains([]string{runRecord, scheduledRecord, resultRecord, historyRecord}, name):
		records = &in.inbox
	case e.State != journalStateName, kind == requestPrefix, kind == latePrefix, in.LastSteps == 0 && (kind == responsePrefix || kind == inputPrefix):
		return
	case kind == responsePrefix && part > 0:
		value = nil
	case kind == responsePrefix:
		value = value[:min(len(value), bytes.IndexByte(value, '\n')+1+MaxPreviewBytes)]
	}
	if r := (*records)[name]; r.size == part*recordPartBytes {
		put(records, name, storedRecord{append(r.start, value...), r.size + len(e.Value)})
	}
}

func (in *Inspector) record(name string) []byte { return in.journal[name].start }

// Describe returns up to two descriptions, of which that of the run comes first.
func (in *Inspector) Describe(name functions.Address) (out []*Description, _ error) {
	var run *Description
	if stored := in.inbox[runRecord].start; stored != nil {
		run = &Description{Run: &functions.Run{}, Result: in.inbox[resultRecord].start}
		if err := decodeCompact(stored, run.Run); err != nil {
			return nil, err
		}
		if err := in.describeInactive(run); err != nil {
			return nil, err
		}
		out = append(out, run)
	}
	if in.status == nil {
		return out, nil
	}
	h, err := decodeHandler(in.status, in.record)
	if err != nil {
		return nil, err
	}
	h.message = &message{}
	if err := h.message.decode(in.record(messageRecord)); err != nil {
		return nil, err
	}
	if run == nil || run.Run.Ended() || h.message.Caller != callerOf(name, run.Run) {
		out = append(out, &Description{})
	}
	return out, in.describeHandler(out[len(out)-1], h)
}

// describeInactive adds the timeline of a run's last handler, or else the input of its first.
func (in *Inspector) describeInactive(d *Description) error {
	var past history
	var m message
	switch ended, scheduled := in.inbox[historyRecord].start, in.inbox[scheduledRecord].start; {
	case d.Run.State == functions.WorkflowRunning:
	case ended != nil:
		if err := decodeCompact(ended, &past); err != nil {
			return err
		}
	case scheduled != nil:
		if err := m.decode(scheduled); err != nil {
			return err
		}
		past.Input = previewOf(m.Typename, m.value)
	}
	return in.addHistory(d, &past)
}

func (in *Inspector) addHistory(d *Description, past *history) error {
	d.Module, d.Input, d.StepCount = past.Module, past.Input, past.First+len(past.Steps)
	for i := max(len(past.Steps)-in.LastSteps, 0); i < len(past.Steps); i++ {
		step, err := past.Steps[i].describe(past.First + i)
		if err != nil {
			return err
		}
		d.Steps = append(d.Steps, step)
	}
	return nil
}

func (in *Inspector) describeHandler(d *Description, h *handler) error {
	past, err := historyOf(h, in.record, in.LastSteps)
	if err == nil {
		err = in.addHistory(d, past)
	}
	if err != nil {
		return err
	}
	for i := range d.Steps {
		step, s := &d.Steps[i], h.Journal.Steps[past.First+i]
		if s.Pending {
			step.State, step.Due = StepPending, s.Due
		} else if r := in.journal[responseRecord(s.Number)]; step.Result != nil {
			step.Result.Size += r.size - len(r.start)
		}
	}
	d.Handler, d.HasFailedSteps = &h.status, h.status.Failure != "" && slices.ContainsFunc(h.Journal.Steps, h.retryable)
	d.BlockedBy, d.BlockedSince = h.blockingCalls()
	if head, value, ok := bytes.Cut(in.record(progressRecord), []byte{'\n'}); ok {
		d.Progress = &Preview{Size: len(value), Start: value}
		return json.Unmarshal(head, &struct {
			Typename *string `json:"typename"`
		}{&d.Progress.Typename})
	}
	return nil
}

func (h *handler) blockingCalls() (callees []string, since int64) {
	for _, s := range h.Journal.Steps {
		switch {
		case !s.Pending:
			continue
		case s.Kind != replay.StepCall || s.Due != 0 || !h.waiting():
			return nil, 0
		}
		// Earlier releases have stored only the summary.
		callees, since = append(callees, cmp.Or(s.Callee, strings.TrimPrefix(s.Summary, "call to "))), cmp.Or(since, s.Started, h.status.Started)
	}
	return callees, since
}
