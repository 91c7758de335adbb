package workflow

import (
	"bytes"
	"fmt"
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

const (
	journalStateName = "workflow.journal"
	inboxStateName   = "workflow.inbox"
)

// States returns the states that follow those of the function.
func States() []jobgraph.State {
	return []jobgraph.State{
		{Name: functions.WorkflowStatusState, Kind: "value", Form: "framed", Codec: "json", Version: 1},
		{Name: journalStateName, Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
		{Name: inboxStateName, Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
	}
}

// The records of stateJournal. Large values have their own records, so that a step does not rewrite them.
const (
	handlerRecord  = "h" // a handler
	messageRecord  = "m" // the message that started it
	progressRecord = "p"

	// The number of a step follows these.
	requestPrefix  = "q" // a pending request
	inputPrefix    = "i" // a Preview of its body or value
	responsePrefix = "r"
	latePrefix     = "l" // the reply to a call that has timed out
)

func pageRecord(page int) string     { return "j" + strconv.Itoa(page) }
func lateRecord(step int) string     { return latePrefix + strconv.Itoa(step) }
func inputRecord(step int) string    { return inputPrefix + strconv.Itoa(step) }
func requestRecord(step int) string  { return requestPrefix + strconv.Itoa(step) }
func responseRecord(step int) string { return responsePrefix + strconv.Itoa(step) }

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

func (a address) deleteRecord(n int, name string) {
	for key := append([]byte(name), 0); ; key[len(name)]++ {
		if _, ok := a.backend().GetEntry(a.slot, a.stateID(n), key); !ok {
			return
		}
		a.backend().DeleteEntry(a.slot, a.stateID(n), key)
	}
}

// firstRecord returns the name of the first record in stateInbox that has a prefix, or "".
func (a address) firstRecord(prefix []byte) (name string) {
	for key := range a.backend().Scan(a.slot, a.stateID(stateInbox), prefix) {
		if bytes.HasPrefix(key, prefix) {
			name = string(key[:len(key)-1])
		}
		break
	}
	return name
}

// Response implements replay.Records.
func (a address) Response(number int) []byte {
	return a.getRecord(stateJournal, responseRecord(number))
}

// Progress implements replay.Records.
func (a address) Progress() []byte { return a.getRecord(stateJournal, progressRecord) }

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
	if h, err = decodeHandler(status, func(name string) []byte { return a.getRecord(stateJournal, name) }); err != nil {
		return nil, a.corrupt(err)
	}
	a.w.cache.use(a.id, h)
	return h, nil
}

// loadHeader is like loadMessage, but the message can lack its value.
func (a address) loadHeader(h *handler) (err error) {
	if h.message == nil {
		err = a.loadMessage(h)
		h.message.detach()
	}
	return err
}

func (a address) loadMessage(h *handler) (err error) {
	if h.message == nil || h.message.headerOnly {
		h.message, err = a.decodeStoredMessage(a.getRecord(stateJournal, messageRecord))
	}
	return err
}

func (a address) decodeStoredMessage(stored []byte) (m *message, err error) {
	m = &message{}
	return m, a.corrupt(m.decode(stored))
}

// storeHandler updates the status and the timers of a suspended handler. Its journal is stored by the next barrier.
func (a address) storeHandler(h *handler) error {
	var until int64
	queued := a.w.replays.queued[a.id]
	switch {
	case h.status.Failure != "":
		h.status.Awaiting = "a retry"
	case h.blocked() || !h.behind():
		if h.status.Awaiting = h.awaiting(); h.waiting() && h.nextDue() != nil {
			until = h.nextDue().Due
		}
	case queued:
		h.status.Awaiting = "its turn"
	default:
		h.status.Awaiting, until = "its turn", a.w.ctx.Clock()
	}
	a.moveTimer(timerSteps, &h.status.Until, until)
	if queued || h.pending.requests > h.pending.spilled {
		a.backend().SetTimer(a.slot, replay.PendingMarker)
	} else {
		a.backend().DeleteTimer(a.slot, replay.PendingMarker)
	}
	if !h.stored {
		if err := a.putRecord(stateJournal, messageRecord, h.message.encode()); err != nil {
			return err
		}
	}
	if h.stored = true; h.message != nil && !h.message.detached {
		h.message.detach()
	}
	a.w.cache.use(a.id, h)
	a.w.cache.dirty[h.id], h.status.Steps, h.status.Canceled = h, len(h.Journal.Steps), h.Canceled
	return a.storeStatus(h)
}

func (a address) storeJournal(h *handler) error {
	for page := range h.dirtyPages {
		if err := a.putRecord(stateJournal, pageRecord(page), encodeCompact(h.page(page))); err != nil {
			return err
		}
	}
	h.dirtyPages = nil
	return a.putRecord(stateJournal, handlerRecord, h.encode())
}

func (a address) storeStatus(h *handler) error {
	return a.backend().Put(a.slot, a.stateID(stateStatus), replay.EncodeJSON(h.status))
}

func (a address) deleteHandler(h *handler) error {
	a.w.cache.remove(h)
	a.dropRequests(h, 0)
	if !h.stored && len(h.Journal.Steps) == 0 && a.Progress() == nil {
		return a.w.guest.Evict(h.Journal)
	}
	a.moveTimer(timerSteps, &h.status.Until, 0)
	a.backend().DeleteTimer(a.slot, replay.PendingMarker)
	a.backend().Clear(a.slot, a.stateID(stateStatus))
	a.backend().Clear(a.slot, a.stateID(stateJournal))
	return a.w.guest.Evict(h.Journal)
}
