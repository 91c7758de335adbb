package statereader

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// kindTimer is the kind of what stands under state.TimerState.
const kindTimer = "timer"

// listKeyBytes is the length of an element's key within a hosted list.
const listKeyBytes = 8

// shapes is what is known of an operator's state.
type shapes struct {
	key *schema.Schema
	// address: the key is that of a function's address, under the hash of its id alone.
	address bool
	// broadcast: the states are maps that belong to no key. Their entries are shown, and
	// asked for, as keys.
	broadcast bool
	entries   map[string][]byte // those that are asked for, by state; nil: all
	states    map[string]*shape
	timers    []string // names, by number; of a module that is not here: none
}

type shape struct {
	jobgraph.State
	addedColumns int // see view.Config.Added

	row     *row.Schema    // nil: the host does not know what is in a value
	results *results       // of GROUP BY
	entry   *schema.Schema // of a map: its keys
	packed  *schema.Schema // of a row that SQL's operators keep: its columns
}

// resolveOperator returns the ID of the only keyed operator that starts with name, or otherwise name itself. The name of a
// view, which its ID extends by a hash, takes precedence over longer names.
func resolveOperator(g *jobgraph.Graph, name string) string {
	var prefixed, hashed []string
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			rest, ok := strings.CutPrefix(o.ID, name)
			if name == "" || ok && rest == "" {
				return name
			}
			if ok && hasKeyedState(o) {
				if prefixed = append(prefixed, o.ID); hashSuffix.MatchString(rest) {
					hashed = append(hashed, o.ID)
				}
			}
		}
	}
	switch {
	case len(hashed) == 1:
		return hashed[0]
	case len(prefixed) == 1:
		return prefixed[0]
	}
	return name
}

// hashSuffix matches the end of the ID of a SQL operator.
var hashSuffix = lazyregexp.New(`^_[0-9a-f]{10}$`)

func hasKeyedState(o *jobgraph.Operator) bool {
	return len(o.Key) > 0 && len(o.Key[0]) > 0 || o.Broadcasts()
}

// shapesOf finds an operator in a graph, and a state of it if one is named.
func (s *Service) shapesOf(ctx context.Context, g *jobgraph.Graph, t *target) (*shapes, error) {
	var names []string
	var op *jobgraph.Operator
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			if o.ID == t.operator {
				op = o
			}
			if hasKeyedState(o) {
				names = append(names, o.ID)
			}
		}
	}
	switch {
	case op == nil:
		return nil, problem.Hint(fmt.Errorf("cannot read the state of pipeline %s: it has no operator %q: %w", t.pipeline, t.operator, catalog.ErrNotFound), "%s%s", meant(t.operator, names), withState(names))
	case op.Broadcasts():
	case len(op.Key) == 0 || len(op.Key[0]) == 0:
		return nil, problem.Hint(fmt.Errorf("cannot read the state of pipeline %s: operator %s has no keyed state: %w", t.pipeline, op.ID, catalog.ErrInvalid), "%s", withState(names))
	case len(op.Inputs) == 0:
		return nil, fmt.Errorf("cannot read the state of operator %s: the job graph does not specify its input: %w", op.ID, catalog.ErrDamaged)
	}
	out := &shapes{states: map[string]*shape{}, broadcast: op.Broadcasts()}
	results, err := resultsOf(op)
	if err != nil {
		return nil, fmt.Errorf("cannot read the aggregates of operator %s: %w", op.ID, err)
	}
	var states []string
	for _, st := range op.State {
		sh, err := shapeOf(st)
		if err != nil {
			return nil, fmt.Errorf("cannot read the schema of state %s in operator %s: %w", st.Name, op.ID, err)
		}
		if st.Kind == "aggregating" { // beside it there may be distinct values
			sh.results = results
		}
		if c := physical.As[view.Config](op); c != nil {
			sh.addedColumns = c.Added
		}
		out.states[st.Name] = sh
		if states = append(states, st.Name); out.key == nil && out.broadcast {
			out.key = sh.entry
		}
	}
	if err := out.keyOf(op); err != nil {
		return nil, err
	}
	if t.state != "" && t.state != state.TimerState && out.states[t.state] == nil {
		return nil, problem.Hint(fmt.Errorf("cannot read the state of operator %s: it has no state %q: %w", op.ID, t.state, catalog.ErrNotFound),
			"%savailable states: %s", meant(t.state, states), strings.Join(append(states, state.TimerState), ", "))
	}
	out.timers = s.timersOf(ctx, op)
	return out, nil
}

// keyOf finds the columns of an operator's key.
func (s *shapes) keyOf(op *jobgraph.Operator) error {
	if s.broadcast {
		return nil
	}
	in, err := schema.Parse(op.Inputs[0])
	if err != nil {
		return fmt.Errorf("cannot read the input of operator %s: %w", op.ID, err)
	}
	columns := op.Key[0]
	if of := registry.Of(op.Kind).AddressKey; of != nil {
		columns, s.address = of, true
	}
	if s.key, err = in.Project(columns...); err != nil {
		return fmt.Errorf("cannot read the key of operator %s: %w", op.ID, err)
	}
	return nil
}

func withState(names []string) string {
	if len(names) == 0 {
		return "none of its operators has keyed state"
	}
	return "operators with keyed state: " + strings.Join(names, ", ")
}

func shapeOf(st jobgraph.State) (*shape, error) {
	out := &shape{State: st}
	var err error
	if st.Codec == "sql row" {
		if out.packed = new(schema.Schema); st.Value != "" {
			out.packed, err = schema.Parse(st.Value)
		}
		return out, err
	}
	if st.Codec == manifest.CodecRow {
		if out.row, err = row.Parse(st.Value); err != nil {
			return nil, err
		}
		out.row = out.row.Live()
	}
	if (st.Kind == string(manifest.Map) || st.Kind == jobgraph.BroadcastState) && st.Key != "" {
		t, err := schema.ParseType(st.Key)
		if err != nil {
			return nil, err
		}
		if out.entry, err = schema.New(schema.Field{Name: "key", Type: t}); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// timersOf are the names of a function's timers. A savepoint may be of a module
// that is not here: its timers are then shown by their numbers.
func (s *Service) timersOf(ctx context.Context, op *jobgraph.Operator) []string {
	c := physical.As[udf.Config](op)
	if c == nil {
		return nil
	}
	m, err := s.options.Modules.Manifest(ctx, c.Module)
	if err != nil {
		return nil
	}
	f := m.Function(c.Function)
	if f == nil {
		return nil
	}
	var names []string
	for _, t := range c.StoredTimers(f) {
		names = append(names, t.Name)
	}
	return names
}

// show makes words of an entry. What cannot be read as its shape is shown as it is stored.
func (s *shapes) show(e *state.Entry) *weirv1.StateEntry {
	out := &weirv1.StateEntry{State: e.State}
	var err error
	columns := s.key
	if sh := s.states[e.State]; s.broadcast && sh != nil {
		entry := *e
		entry.Key, entry.Sub = e.Sub, nil
		columns, e = sh.entry, &entry
	}
	if out.Key, err = jsonformat.KeyText(columns, e.Key); err != nil {
		out.Key, out.Undecoded = quoted(e.Key), "key: "+err.Error()
	}
	if e.Expires != 0 {
		out.Expires = timestamp(e.Expires)
	}
	if e.State == state.TimerState {
		s.timer(out, e)
		return out
	}
	sh := s.states[e.State]
	if sh == nil {
		out.Bytes, out.Undecoded = e.Value, "this state is not in the pipeline's job graph"
		if e.Sub != nil {
			out.Entry = quoted(e.Sub)
		}
		return out
	}
	out.Kind = sh.Kind
	if e.Sub != nil {
		if out.Entry, err = sh.entryText(e.Sub); err != nil {
			out.Entry, out.Undecoded = quoted(e.Sub), "entry: "+err.Error()
		}
	}
	if out.Value, err = sh.valueText(e.Value); err != nil {
		out.Undecoded = "value: " + err.Error()
	}
	if out.Value == "" {
		out.Bytes = e.Value
	}
	return out
}

func quoted(b []byte) string { return strconv.Quote(base64.StdEncoding.EncodeToString(b)) }

func (s *shapes) timer(out *weirv1.StateEntry, e *state.Entry) {
	out.Kind = kindTimer
	t, err := state.ParseTimerSub(e.Sub)
	if err != nil {
		out.Entry, out.Undecoded = quoted(e.Sub), err.Error()
		return
	}
	out.Entry, out.Clock, out.Due = "#"+strconv.Itoa(int(t.Name)), "event_time", timestamp(t.Time)
	if int(t.Name) < len(s.timers) {
		out.Entry = s.timers[t.Name]
	}
	if t.Kind == state.ProcessingTime {
		out.Clock = "processing_time"
	}
	if out.Due == nil {
		out.Value = strconv.FormatInt(t.Time, 10) // no year has it; the microseconds still tell
	}
}

func (s *shape) entryText(sub []byte) (string, error) {
	switch {
	case s.Form == jobgraph.InPanes:
		from, err := state.ParsePaneSub(sub)
		return strconv.Quote(time.UnixMicro(from).UTC().Format(time.RFC3339Nano)), err
	case s.entry != nil:
		return jsonformat.KeyText(s.entry, sub)
	case s.Kind == string(manifest.List) && len(sub) == listKeyBytes:
		return strconv.FormatUint(binary.BigEndian.Uint64(sub), 10), nil
	}
	return quoted(sub), nil
}

// valueText is a value as JSON; empty if its codec is not the host's to read.
func (s *shape) valueText(b []byte) (string, error) {
	if text, ok := udf.DescribeQueue(s.Name, b); ok {
		return text, nil
	}
	switch {
	case s.Codec == manifest.CodecJSON && json.Valid(b):
		return string(b), nil
	case s.Codec == manifest.CodecJSON:
		return "", fmt.Errorf("invalid JSON")
	case s.results != nil:
		return s.results.text(b)
	case s.packed != nil:
		return packedText(s.packed, s.addedColumns, b)
	case s.row == nil:
		return "", nil
	}
	text, err := row.ToJSON(s.row, b)
	if err != nil {
		return "", err
	}
	if f := s.row.Fields; len(f) != 1 || f[0].ID != 1 || f[0].Name != scalarName {
		return string(text), nil
	}
	var scalar struct {
		Value json.RawMessage `json:"value"`
	}
	if err := json.Unmarshal(text, &scalar); err != nil {
		return "", err
	}
	return string(scalar.Value), nil
}

// packedText is a row of SQL as a JSON object.
func packedText(s *schema.Schema, added int, b []byte) (string, error) {
	if s.Len() == 0 {
		return "{}", nil
	}
	row := frame.NewBuilder(s)
	if err := packed.NewExtended(s, added).Read(b, row, 0); err != nil {
		return "", err
	}
	return string(jsonformat.NewEncoder(s).Append(nil, row.Columns(), 0)), nil
}

// scalarName is the name of the one field by which a row is a scalar: 1:value:type.
const scalarName = "value"
