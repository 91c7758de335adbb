package remote

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// rig runs the operator on a fake clock, and restarts it from its checkpoints.
type rig struct {
	t     *testing.T
	clock time.Time
	deps  udf.Deps
	meter operator.Meter
	rows  [3][]operatortest.Row
	trace trace.Context   // of the messages that send delivers
	sent  []trace.Context // of the emitted batches

	op       *Operator
	backend  state.Backend
	wake     chan struct{}
	saved    []state.Entry // of all checkpoints, oldest first
	items    []snapshot.Item
	barriers uint64
}

// served is held by the tests' functions, so that their recorded data can be read after settle.
var served sync.Mutex

func newRig(t *testing.T, c Config) *rig {
	r := &rig{t: t, clock: time.Unix(1_700_000_000, 0)}
	t.Cleanup(func() { r.close() })
	r.open(c)
	return r
}

func (r *rig) Emit(output int, b *batch.Batch) error {
	r.sent = append(r.sent, b.Trace)
	r.rows[output] = append(r.rows[output], operatortest.RowsOf(b)...)
	b.Release()
	return nil
}

func (r *rig) Watermark(element.Watermark) error { return nil }

func (r *rig) open(c Config) {
	r.t.Helper()
	var options state.Options
	for _, s := range States() {
		d := state.Descriptor{Name: s.Name, Form: state.Single}
		if s.Form == "hosted" {
			d.Form = state.Entries
		}
		options.Descriptors = append(options.Descriptors, d)
	}
	var err error
	if r.backend, err = arena.Open(options); err != nil {
		r.t.Fatal(err)
	}
	for _, e := range r.saved {
		if err := r.backend.Load(e); err != nil {
			r.t.Fatal(err)
		}
	}
	config, err := json.Marshal(c)
	if err != nil {
		r.t.Fatal(err)
	}
	r.wake, r.meter = make(chan struct{}, 1), operator.Meter{}
	r.op = New(r.deps)
	if err := r.op.Open(&operator.Context{
		Config: config, Inputs: []*schema.Schema{functions.Message}, Outputs: []*schema.Schema{functions.Sent, functions.Egress},
		State: r.backend, Restored: r.items, Output: r, Log: slog.New(slog.DiscardHandler), Clock: func() int64 { return r.clock.UnixMicro() },
		Wake: func() {
			select {
			case r.wake <- struct{}{}:
			default:
			}
		},
		Meter: &r.meter, RestoredFrom: r.barriers, Checkpoints: &operator.CheckpointControl{Requested: func(operator.CheckpointRequest) {}},
	}); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) close() {
	if err := r.op.Close(); err != nil {
		r.t.Error(err)
	}
	if err := r.backend.Close(); err != nil {
		r.t.Error(err)
	}
}

// checkpoint saves the operator's state.
func (r *rig) checkpoint() {
	r.t.Helper()
	r.barriers++
	s, err := r.op.Barrier(element.Barrier{ID: r.barriers})
	if err != nil {
		r.t.Fatal(err)
	}
	for e := range s.Keyed.Entries() {
		e.Key, e.Sub, e.Value = append([]byte{}, e.Key...), append([]byte(nil), e.Sub...), append([]byte{}, e.Value...)
		r.saved = append(r.saved, e)
	}
	s.Keyed.Release()
	r.items = s.Items
}

// restart resumes from the last checkpoint.
func (r *rig) restart(c Config) {
	r.t.Helper()
	r.close()
	r.open(c)
}

// send delivers a message and waits for the resulting calls.
func (r *rig) send(typ, id string) {
	r.t.Helper()
	r.deliver(typ, id)
	r.settle()
}

func (r *rig) deliver(typ, id string) {
	r.t.Helper()
	b := batch.NewBuilder(functions.Message)
	b.Column(functions.MessageType).AppendString(typ)
	b.Column(functions.MessageID).AppendString(id)
	b.Column(functions.MessageCallerType).AppendNull()
	b.Column(functions.MessageCallerID).AppendNull()
	b.Column(functions.MessageTypename).AppendString("t")
	b.Column(functions.MessageValue).AppendString("m")
	b.EndRow(0)
	messages := b.Finish("", 0)
	messages.Trace = r.trace
	if err := r.op.Process(0, messages); err != nil {
		r.t.Fatal(err)
	}
}

// settle waits until no call is in flight.
func (r *rig) settle() {
	r.t.Helper()
	if err := r.await(); err != nil {
		r.t.Fatal(err)
	}
}

// await is like settle, but returns the error that fails the task.
func (r *rig) await() error {
	r.t.Helper()
	for r.op.Status().Pending > r.op.gate.Len() {
		select {
		case <-r.wake:
		case <-time.After(time.Minute):
			r.t.Fatal("a call does not end")
		}
		if err := r.op.Woken(); err != nil {
			return err
		}
	}
	r.op.meter()
	served.Lock()
	defer served.Unlock()
	return nil
}

// pass advances the clock, one timer at a time.
func (r *rig) pass(d time.Duration) {
	r.t.Helper()
	for end := r.clock.Add(d); ; {
		next, ok := r.backend.NextTimer(state.ProcessingTime)
		if !ok || next > end.UnixMicro() {
			r.clock = end
			return
		}
		r.clock = time.UnixMicro(max(next, r.clock.UnixMicro()))
		if err := r.op.Timers(r.clock.UnixMicro()); err != nil {
			r.t.Fatal(err)
		}
		r.settle()
	}
}

// call is a request as a function sees it.
type call struct {
	target string
	states map[string]*string // nil for a state that is declared but empty
	count  int                // of messages
	trace  string             // its header
	key    string             // the Idempotency-Key
}

func readCall(t *testing.T, b []byte) call {
	c := call{states: map[string]*string{}}
	each(t, b, func(n protowire.Number, invocation []byte) {
		each(t, invocation, func(n protowire.Number, part []byte) {
			switch n {
			case 1:
				each(t, part, func(_ protowire.Number, text []byte) { c.target += "/" + string(text) })
			case 2:
				name := ""
				each(t, part, func(n protowire.Number, b []byte) {
					if n == 1 {
						name = string(b)
						c.states[name] = nil
						return
					}
					value := ""
					each(t, b, func(n protowire.Number, b []byte) {
						if n == 3 {
							value = string(b)
						}
					})
					c.states[name] = &value
				})
			case 3:
				c.count++
			}
		})
	})
	c.target = strings.TrimPrefix(c.target, "/")
	return c
}

// each visits the fields of a message that hold bytes.
func each(t *testing.T, b []byte, visit func(protowire.Number, []byte)) {
	for len(b) > 0 {
		n, kind, used := protowire.ConsumeTag(b)
		if used < 0 {
			t.Errorf("a request that cannot be read: %x", b)
			return
		}
		b = b[used:]
		if kind == protowire.BytesType {
			v, used := protowire.ConsumeBytes(b)
			visit(n, v)
			b = b[used:]
		} else {
			b = b[protowire.ConsumeFieldValue(n, kind, b):]
		}
	}
}

// field encodes a protobuf field by hand.
func field(n protowire.Number, parts ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, n, protowire.BytesType), strings.Join(parts, "")))
}

// declares returns the reply of a function that lacks a state. The state expires the given number of milliseconds after
// a write, or never for 0.
func declares(name string, ttl uint64) string {
	expiration := ""
	if ttl > 0 {
		expiration = field(2, "\x08\x01\x10", string(protowire.AppendVarint(nil, ttl)))
	}
	return field(101, field(1, field(1, name), expiration, field(3, "t")))
}

// writes returns the reply of a function that changes a state.
func writes(name, value string) string {
	return field(100, field(1, "\x08\x01", field(2, name), field(3, field(1, "t"), "\x10\x01", field(3, value))))
}

// serve serves a function until the test ends.
func serve(t *testing.T, function func(w http.ResponseWriter, c call)) Config {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		served.Lock()
		defer served.Unlock()
		c := readCall(t, b)
		c.trace, c.key = r.Header.Get(trace.Header), r.Header.Get("Idempotency-Key")
		function(w, c)
	}))
	t.Cleanup(s.Close)
	c := Config{}
	c.Endpoint.URL = s.URL
	return c
}
