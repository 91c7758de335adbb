package workflow

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The states that follow those of a workflow.
const (
	stateStatus = iota
	stateJournal
	stateInbox
)

// States returns the states that follow those of the function.
func States() []jobgraph.State {
	return []jobgraph.State{
		{Name: functions.WorkflowStatusState, Kind: "value", Form: "framed", Codec: "json", Version: 1},
		{Name: "workflow.journal", Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
		{Name: "workflow.inbox", Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
	}
}

// The records of stateJournal. Large values have their own records, so that a step does not rewrite them.
const (
	handlerRecord = "h" // a handler
	messageRecord = "m" // the message that started it
)

func requestRecord(step int) string  { return "q" + strconv.Itoa(step) }
func responseRecord(step int) string { return "r" + strconv.Itoa(step) }

// The names of an address's processing-time timers. A workflow has no timers of its own.
const (
	timerSteps   = iota // the earliest Due of the pending steps
	timerSignals        // buffered signals expire
)

func (a address) backend() state.Backend { return a.w.ctx.State }

func (a address) stateID(n int) state.ID { return state.ID(len(a.w.function.State) + n) }

// A record can exceed the limit of a state value, so it is stored in parts. The key of a part is the record's name
// followed by the part's number as one byte. Only the last part is shorter than recordPartBytes.
const recordPartBytes = state.MaxValueBytes

func (a address) putRecord(n int, name string, value []byte) error {
	for part := 0; part*recordPartBytes <= len(value); part++ {
		rest := value[part*recordPartBytes:]
		if err := a.backend().PutEntry(a.slot, a.stateID(n), append([]byte(name), byte(part)), rest[:min(len(rest), recordPartBytes)]); err != nil {
			return fmt.Errorf("cannot write the workflow state of %s: %w", a.name(), err)
		}
	}
	return nil
}

// getRecord returns a copy of a record, or nil.
func (a address) getRecord(n int, name string) (value []byte) {
	for part := 0; len(value) == part*recordPartBytes; part++ {
		stored, _ := a.backend().GetEntry(a.slot, a.stateID(n), append([]byte(name), byte(part)))
		value = append(value, stored...)
	}
	return value
}

func (a address) deleteRecord(n int, name string, size int) {
	for part := range size/recordPartBytes + 1 {
		a.backend().DeleteEntry(a.slot, a.stateID(n), append([]byte(name), byte(part)))
	}
}

func (a address) corrupt(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot read the workflow state of %s: %w", a.name(), err)
}

// loadHandler returns the suspended handler without its message and responses, or nil.
func (a address) loadHandler() (h *handler, err error) {
	if h = a.w.cache.handlers[a.id]; h != nil {
		return h, nil
	}
	status, ok := a.backend().Get(a.slot, a.stateID(stateStatus))
	if !ok {
		return nil, nil
	}
	h = &handler{Journal: &replay.Journal{}, stored: true}
	if err := errors.Join(json.Unmarshal(status, &h.status), h.decode(a.getRecord(stateJournal, handlerRecord))); err != nil {
		return nil, a.corrupt(err)
	}
	for _, s := range h.Journal.Steps {
		if s.Pending {
			h.pending++
		}
	}
	a.w.cache.add(a.id, h)
	return h, nil
}

// loadInputs loads the message and the responses of a handler.
func (a address) loadInputs(h *handler) (err error) {
	for number, s := range h.Journal.Steps {
		if s.Response == nil && !s.Pending {
			s.Response = a.getRecord(stateJournal, responseRecord(number))
		}
	}
	return a.loadMessage(h)
}

func (a address) loadMessage(h *handler) (err error) {
	if h.message == nil {
		h.message, err = a.decodeStoredMessage(a.getRecord(stateJournal, messageRecord))
	}
	return err
}

func (a address) decodeStoredMessage(stored []byte) (m *message, err error) {
	m = &message{}
	return m, a.corrupt(m.decode(stored))
}

func (a address) deleteStepRecord(name string) {
	a.deleteRecord(stateJournal, name, len(a.getRecord(stateJournal, name)))
}

// storeHandler stores a suspended handler, and updates its status and timers.
func (a address) storeHandler(h *handler) error {
	var pending []*replay.Step
	var until int64
	for _, s := range h.Journal.Steps {
		s.Response = nil // it has its own record
		if s.Pending {
			pending = append(pending, s)
			until = min(cmp.Or(until, s.Due), cmp.Or(s.Due, until))
		}
	}
	switch {
	case h.status.Failure != "":
		h.status.Awaiting = "a retry"
	case len(pending) == 0:
		h.status.Awaiting, until = "its turn", a.w.ctx.Clock()
	case len(pending) == 1:
		h.status.Awaiting = pending[0].Summary
	default:
		h.status.Awaiting = fmt.Sprintf("%s and %d more", pending[0].Summary, len(pending)-1)
	}
	a.moveTimer(timerSteps, &h.status.Until, until)
	if slices.ContainsFunc(pending, func(s *replay.Step) bool { return s.Kind == replay.StepEndpoint }) {
		a.backend().SetTimer(a.slot, replay.PendingMarker)
	} else {
		a.backend().DeleteTimer(a.slot, replay.PendingMarker)
	}
	if !h.stored {
		if err := a.putRecord(stateJournal, messageRecord, h.message.encode()); err != nil {
			return err
		}
	}
	if h.cached {
		h.dirty, h.message = true, nil
		return a.storeStatus(h)
	}
	return errors.Join(a.putRecord(stateJournal, handlerRecord, h.encode()), a.storeStatus(h))
}

func (a address) storeStatus(h *handler) error {
	return a.backend().Put(a.slot, a.stateID(stateStatus), replay.EncodeJSON(h.status))
}

func (a address) deleteHandler(h *handler) {
	if len(h.Journal.Steps) == 0 && !h.stored {
		return
	}
	delete(a.w.cache.handlers, a.id)
	for number, s := range h.Journal.Steps {
		if s.Pending && s.Kind == replay.StepEndpoint {
			a.w.requests.drop(h.Journal.StepKey(number))
		}
	}
	a.moveTimer(timerSteps, &h.status.Until, 0)
	a.backend().DeleteTimer(a.slot, replay.PendingMarker)
	a.backend().Clear(a.slot, a.stateID(stateStatus))
	a.backend().Clear(a.slot, a.stateID(stateJournal))
}

// moveTimer replaces the timer at *at with one at to. A time of 0 means no timer.
func (a address) moveTimer(name uint16, at *int64, to int64) {
	if *at != 0 && *at != to {
		a.backend().DeleteTimer(a.slot, state.Timer{Kind: state.ProcessingTime, Name: name, Time: *at})
	}
	if *at = to; to != 0 {
		a.backend().SetTimer(a.slot, state.Timer{Kind: state.ProcessingTime, Name: name, Time: to})
	}
}
