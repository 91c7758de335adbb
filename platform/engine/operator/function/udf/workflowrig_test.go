package udf

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// stageInput is a message to an address of test/script or, without an ID, an advance of the clock.
type stageInput struct {
	id, typename, text string
	wait               time.Duration
}

func commands(id, text string) stageInput { return stageInput{id, "io.weir/text", text, 0} }
func signal(id, text string) stageInput   { return stageInput{id, "test/signal", text, 0} }
func query(id string) stageInput          { return stageInput{id, "test/query", "", 0} }
func control(id, text string) stageInput  { return stageInput{id, functions.ControlTypename, text, 0} }
func wait(d time.Duration) stageInput     { return stageInput{wait: d} }

// stageCheckpoint is everything that survives a crash of a stage.
type stageCheckpoint struct {
	id       uint64
	now      int64
	inputs   []stageInput
	feedback []operatortest.Row
	reports  []string // the egress and the dead letters, as "ID: text"
	segments [3][]state.Entry
}

// stage runs test/script, test/bank and the outbox, one step at a time.
type stage struct {
	stageCheckpoint
	t         testing.TB
	module    string
	failing   bool
	tick      time.Duration // passes with each read of the clock, so that time slices end
	residency Residency
	memory    *memory.Account
	timeout   time.Duration // of a call; 0 selects one minute
	committed stageCheckpoint
	script    *Operator
	operators [3]operator.Operator
	backends  [3]state.Backend
	head      operator.Operator // precedes test/script; can be nil

	server          string // the endpoint's URL; if empty, a stub responds
	sendUncommitted bool   // the endpoint has wait_for_checkpoint: false

	mu       sync.Mutex
	requests map[string]bool // the distinct requests that the endpoint has received
	answers  chan struct{}
}

type emitter func(port int, b *batch.Batch) error

func (e emitter) Emit(port int, b *batch.Batch) error { return e(port, b) }
func (emitter) Watermark(element.Watermark) error     { return nil }

func newStage(t testing.TB, inputs ...stageInput) *stage {
	s := &stage{t: t, requests: map[string]bool{}}
	s.committed = stageCheckpoint{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), inputs: inputs}
	s.restart()
	t.Cleanup(s.kill)
	return s
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) kill() {
	if s.script == nil {
		return
	}
	close(s.answers)
	for i, o := range s.operators {
		s.must(o.Close())
		s.must(s.backends[i].Close())
	}
}

// restart discards everything after the last checkpoint.
func (s *stage) restart() {
	if _, _, err := shared.Module(context.Background(), cmp.Or(s.module, goModule)); errors.Is(err, errNoHistory) && os.Getenv("CI") == "" {
		s.t.Skip(err)
	}
	s.kill()
	s.stageCheckpoint, s.answers = s.committed, make(chan struct{})
	s.feedback, s.reports = slices.Clone(s.feedback), slices.Clone(s.reports)
	s.open(2, outbox.New(), outbox.States(), outbox.Config{Egress: []string{"test/reports"}},
		[]*schema.Schema{functions.Sent, functions.Egress}, []*schema.Schema{functions.Message, schema.Raw(), functions.Message},
		func(port int, b *batch.Batch) error {
			defer b.Release()
			for i := 0; port == 1 && i < b.Len(); i++ {
				s.reports = append(s.reports, b.Columns[0].StringAt(i)+": "+b.Columns[1].StringAt(i))
			}
			for i := 0; port == 2 && i < b.Len(); i++ {
				s.reportReply(b, b.Row(i))
			}
			if port == 0 {
				s.feedback = append(s.feedback, operatortest.RowsOf(b)...)
			}
			return nil
		})
	s.openFunction(1, "bank")
	s.script = s.openFunction(0, "script")
}

func (s *stage) openFunction(i int, name string) *Operator {
	module, answers := cmp.Or(s.module, goModule), s.answers
	_, m, err := shared.Module(context.Background(), module)
	s.must(err)
	f := &m.Functions[slices.IndexFunc(m.Functions, func(f manifest.Function) bool { return f.Type == "test/"+name })]
	var states []jobgraph.State
	for _, own := range f.State {
		states = append(states, jobgraph.State{Name: own.Name, Form: string(own.Form), Value: own.Value})
	}
	o := New(Deps{Modules: &shared, Residency: s.residency, Endpoints: func(context.Context) endpoint.Env {
		if s.server != "" {
			return endpoint.Env{Dial: new(net.Dialer).DialContext}
		}
		return endpoint.Env{Stub: func(r *endpoint.Request) (endpoint.Response, bool, error) {
			s.mu.Lock()
			s.requests[fmt.Sprint(r.Path, " ", string(r.Body))] = true
			s.mu.Unlock()
			<-answers
			return endpoint.Response{Status: 200}, true, nil
		}}
	}})
	config := Config{
		Module: module, Function: f.Name, Address: f.Type, DeadLetters: !s.failing, Workflow: f.Workflow != nil, CallTimeoutMs: cmp.Or(s.timeout, time.Minute).Milliseconds(),
		Endpoints: map[string]endpoint.Config{"api": {URL: cmp.Or(s.server, "http://127.0.0.1:1"), Attempts: 1, SendUncommitted: s.sendUncommitted}},
		Workflows: []string{"test/script"},
	}
	outputs := []*schema.Schema{functions.Sent, functions.Egress}[:len(f.Outputs)]
	s.open(i, o, append(states, AwaitStates(f)...), config, []*schema.Schema{functions.Message}, outputs, func(port int, b *batch.Batch) error {
		if port < len(outputs) {
			return s.operators[2].Process(port, b)
		}
		defer b.Release()
		s.reports = append(s.reports, name+" rejected: "+b.Columns[b.Schema.Index("reason")].StringAt(0))
		return nil
	})
	return o
}

func (s *stage) open(i int, o operator.Operator, states []jobgraph.State, config any, inputs, outputs []*schema.Schema, emit emitter) {
	var options state.Options
	for _, st := range states {
		options.Descriptors = append(options.Descriptors, state.Descriptor{Name: st.Name, Form: map[string]state.Form{"framed": state.Single, "hosted": state.Entries}[st.Form]})
	}
	backend, err := arena.Open(options)
	s.must(err)
	for _, e := range s.segments[i] {
		s.must(backend.Load(e))
	}
	encoded, err := json.Marshal(config)
	s.must(err)
	s.operators[i], s.backends[i] = o, backend
	upstream := s.operators[:i]
	if i == 0 {
		upstream = []operator.Operator{s.head}
	}
	s.must(o.Open(&operator.Context{
		Identity: operator.Identity{Pipeline: "test", Parallelism: 1, LastGroup: 255}, Config: encoded, Inputs: inputs, Outputs: outputs, Upstream: upstream,
		State: backend, Memory: s.memory, Shapes: states, RestoredFrom: s.id, Output: emit, Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{},
		Clock: func() int64 { s.now += s.tick.Microseconds(); return s.now }, Wake: func() {}, Crowded: func() bool { return false },
		Checkpoints: &operator.CheckpointControl{Requested: func(operator.CheckpointRequest) {}, PauseChanged: func() {}},
	}))
}

func (s *stage) checkpoint() {
	s.id++
	for i, o := range s.operators {
		snapshot, err := o.Barrier(element.Barrier{ID: s.id, Actions: element.Checkpoint})
		s.must(err)
		s.segments[i] = slices.Clip(s.segments[i])
		for e := range snapshot.Keyed.Entries() {
			e.Key, e.Sub, e.Value = slices.Clone(e.Key), slices.Clone(e.Sub), slices.Clone(e.Value)
			s.segments[i] = append(s.segments[i], e)
		}
		snapshot.Keyed.Release()
	}
	s.committed = s.stageCheckpoint
	s.committed.feedback, s.committed.reports = slices.Clone(s.feedback), slices.Clone(s.reports)
	s.script.Committed(operator.Commit{Checkpoint: s.id})
}

func (s *stage) deliver(rows ...operatortest.Row) error {
	i := slices.Index([]any{"test/script", "test/bank"}, rows[0].Values[0])
	return s.operators[i].Process(0, operatortest.Batch(nil, functions.Message, rows))
}

func (in stageInput) row() operatortest.Row {
	return operatortest.Row{Values: []any{"test/script", in.id, nil, nil, in.typename, in.text}}
}

func (s *stage) flying() int64 { return s.script.core().ctx.Meter.RequestsInFlight.Load() }

// step does the next piece of work, and returns false if there is none.
func (s *stage) step() bool {
	s.t.Helper()
	due := slices.IndexFunc(s.backends[:], func(b state.Backend) bool {
		at, ok := b.NextTimer(state.ProcessingTime)
		return ok && at <= s.now
	})
	switch flying, pending := s.flying(), s.script.Status().Pending; {
	case len(s.feedback) > 0:
		row := s.feedback[0]
		s.feedback = s.feedback[1:]
		s.must(s.deliver(row))
	case flying > 0 && s.server != "":
		time.Sleep(100 * time.Microsecond)
		s.must(s.script.Woken())
	case flying > 0:
		s.answers <- struct{}{}
		for s.flying() == flying {
			runtime.Gosched()
			s.must(s.script.Woken())
		}
	case pending > 0:
		if s.must(s.script.Woken()); s.flying() == 0 && s.script.Status().Pending == pending { // the requests await a checkpoint
			s.checkpoint()
			s.must(s.script.Woken())
		}
	case due >= 0:
		s.must(s.operators[due].Timers(s.now))
	case len(s.inputs) > 0:
		s.input()
	default:
		return false
	}
	return true
}

func (s *stage) input() {
	in := s.inputs[0]
	if s.inputs, s.now = s.inputs[1:], s.now+in.wait.Microseconds(); in.id != "" {
		s.must(s.deliver(in.row()))
	}
}

// status returns the status of the only suspended handler.
func (s *stage) status() (status functions.WorkflowStatus) {
	for slot := range s.backends[0].Keys() {
		if stored, ok := s.backends[0].Get(slot, state.ID(len(s.script.function.State))); ok { // the first of workflow.States
			s.must(json.Unmarshal(stored, &status))
		}
	}
	return status
}

func (s *stage) expectNoHandlers() {
	s.t.Helper()
	for slot := range s.backends[0].Keys() {
		for e := range s.backends[0].View(slot, state.Mark{}) {
			if e.State != "count" {
				s.t.Errorf("state %s of key %q remains", e.State, e.Key)
			}
		}
	}
}

// run processes the remaining inputs and further ones, and returns the number of steps.
func (s *stage) run(inputs ...stageInput) (steps int) {
	s.t.Helper()
	for s.inputs = slices.Concat(s.inputs, inputs); s.step(); {
		steps++
	}
	return steps
}

func (s *stage) expect(want ...string) {
	s.t.Helper()
	if !slices.Equal(s.reports, want) {
		s.t.Fatalf("got  %q\nwant %q", s.reports, want)
	}
}
