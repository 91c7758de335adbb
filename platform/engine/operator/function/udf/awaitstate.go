package udf

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The states that follow those of a function with endpoints. The dot prevents a clash with the function's own names.
const (
	queueState   = "await.queue"   // a storedQueue in JSON, split into list elements
	counterState = "await.counter" // see awaiter.identify
	counterTTL   = time.Hour
)

const (
	stateQueue = iota
	stateCounter
)

// AwaitStates returns the states that the operator adds to those of a function.
func AwaitStates(f *manifest.Function) []jobgraph.State {
	switch {
	case !f.Awaits():
		return nil
	case f.Workflow != nil:
		return workflow.States()
	case !f.Keyed():
		return []jobgraph.State{
			{Name: queueState, Kind: jobgraph.BroadcastState, Form: "hosted", Key: "binary", Codec: "bytes", Version: 1},
			{Name: counterState, Kind: jobgraph.BroadcastState, Form: "hosted", Key: "binary", Codec: "bytes", Version: 1},
		}
	}
	return []jobgraph.State{
		{Name: queueState, Kind: "list", Form: "hosted", Codec: "bytes", Version: 1},
		{Name: counterState, Kind: "value", Form: "framed", Codec: "bytes", Version: 1, TTLMs: counterTTL.Milliseconds(), TTLOn: "write"},
	}
}

// Awaits reports whether an operator runs a function whose handlers can await.
func Awaits(o *jobgraph.Operator) bool {
	return o.Kind == AwaitCalcKind || slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.Name == queueState || s.Name == functions.WorkflowStatusState })
}

func (a *awaiter) stateID(n int) state.ID { return state.ID(len(a.function.State) + n) }

type storedQueue struct {
	Queue   *keyQueue       `json:"queue"`
	Layouts map[int]*layout `json:"layouts,omitempty"`
}

func (q *keyQueue) causes() []*cause {
	all := slices.Concat(q.Rows, q.Timers)
	if q.Running != nil {
		all = append(all, q.Running)
	}
	return all
}

// storeQueues writes the changed queues to keyed state.
func (a *awaiter) storeQueues(b element.Barrier) error {
	if b.Actions&element.Final != 0 {
		if err := a.drain(); err != nil {
			return err
		}
	}
	if len(a.function.Timers) > 0 {
		for _, q := range a.queues {
			if q.Reached < a.input.Time {
				q.Reached, a.changed[q.key] = a.input.Time, q
			}
		}
	}
	if a.order != nil {
		if err := a.order.storeCounter(); err != nil {
			return fmt.Errorf("cannot write state %s: %w", counterState, err)
		}
	}
	for _, q := range a.changed {
		if err := a.store(q); err != nil {
			return fmt.Errorf("cannot write state %s: %w", queueState, err)
		}
	}
	clear(a.changed)
	return a.closeUnusedVersions()
}

// closeUnusedVersions frees the instances of earlier versions when their last handler has finished.
func (a *awaiter) closeUnusedVersions() error {
	if len(a.versions.earlier) == 0 {
		return nil
	}
	for _, q := range a.queues {
		if c := q.Running; c != nil && c.Code != &a.versions.version {
			return nil
		}
	}
	return a.versions.closeEarlier()
}

// encode returns the stored form of a queue, or nil if it is empty.
func (a *awaiter) encode(q *keyQueue) []byte {
	causes := q.causes()
	if len(causes) == 0 {
		return nil
	}
	s := storedQueue{Queue: q, Layouts: map[int]*layout{}}
	for _, c := range causes {
		if c.Block != nil {
			s.Layouts[c.Layout] = a.layouts[c.Layout]
		}
	}
	return replay.EncodeJSON(s)
}

func (a *awaiter) store(q *keyQueue) error {
	backend, id := a.ctx.State, a.stateID(stateQueue)
	state.MakeRoom(backend)
	slot, encoded := a.slot(q), a.encode(q)
	if a.order != nil {
		return a.order.store(q, slot, encoded)
	}
	if q.parts > 0 {
		backend.Clear(slot, id)
	}
	if q.parts = 0; encoded == nil {
		backend.DeleteTimer(slot, replay.PendingMarker)
		return nil
	}
	for part := range slices.Chunk(encoded, state.MaxValueBytes) {
		if err := backend.AppendEntry(slot, id, part); err != nil {
			return err
		}
		q.parts++
	}
	backend.SetTimer(slot, replay.PendingMarker)
	return nil
}

// restore loads the stored queues. Their handlers run when the task is first woken.
func (a *awaiter) restore() (err error) {
	if a.order != nil {
		err = a.order.restore()
	} else {
		err = a.restoreKeys()
	}
	if err != nil {
		return fmt.Errorf("cannot restore the waiting rows of function %s: %w", a.function.Name, err)
	}
	if a.restored = len(a.ready) > 0; a.restored {
		a.backlog.Throttle()
		a.ctx.Wake()
	}
	return nil
}

func (a *awaiter) restoreKeys() error {
	for _, d := range async.TakeMarkers(a.ctx.State) {
		if d.Timer != replay.PendingMarker {
			a.ctx.State.SetTimer(d.Slot, d.Timer)
		} else if err := a.load(d.Slot); err != nil {
			return err
		}
	}
	return nil
}

func (a *awaiter) load(slot state.Slot) error {
	var encoded []byte
	parts := 0
	for _, part := range a.ctx.State.Scan(slot, a.stateID(stateQueue), nil) {
		encoded, parts = append(encoded, part...), parts+1
	}
	if parts == 0 {
		return nil // an earlier revision dropped the state
	}
	q := a.queueOf(a.ctx.State.Key(slot))
	q.parts = parts
	return a.decode(q, encoded)
}

// decode fills a new queue with its stored causes.
func (a *awaiter) decode(q *keyQueue, encoded []byte) error {
	s := storedQueue{Queue: q}
	if err := json.Unmarshal(encoded, &s); err != nil {
		return err
	}
	causes := q.causes()
	if len(causes) == 0 {
		return errors.New("the stored queue of waiting rows is unexpectedly empty")
	}
	for _, c := range causes {
		if c.Block != nil {
			var err error
			if c.Layout, err = a.adoptLayout(s.Layouts[c.Layout]); err != nil {
				return err
			}
		}
		a.admit(q, c)
	}
	return nil
}

// adoptLayout returns the index of a stored layout, after checking that the function can still read its rows.
func (a *awaiter) adoptLayout(l *layout) (int, error) {
	if l == nil {
		return 0, errors.New("cannot decode a stored row because its column layout is missing")
	}
	if i := slices.IndexFunc(a.layouts, func(k *layout) bool { return k.Input == l.Input && k.Columns == l.Columns }); i >= 0 {
		return i, nil
	}
	var err error
	if l.schema, err = schema.Parse(l.Columns); err != nil {
		return 0, err
	}
	if l.bound, err = l.bind(a.current.runner); err != nil {
		return 0, a.current.blame("this revision cannot process the waiting rows: %v; roll back, and apply the change when no rows are waiting", err)
	}
	a.layouts = append(a.layouts, l)
	return len(a.layouts) - 1, nil
}

// bind maps the input of a function to the columns of the layout.
func (l *layout) bind(r *runner) (*input, error) {
	inputs := r.function.Inputs[:r.function.PlainInputs()]
	number := slices.IndexFunc(inputs, func(in manifest.Input) bool { return in.Name == l.Input })
	if number < 0 && len(inputs) != 1 { // scripts name their only input after a parameter, which can be renamed
		return nil, fmt.Errorf("the input %s no longer exists", l.Input)
	}
	bound, err := r.bindInput(max(number, 0), l.schema)
	return &bound, err
}
