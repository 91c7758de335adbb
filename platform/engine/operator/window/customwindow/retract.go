package customwindow

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// resultHeadBytes is the size of a stored result without its row.
const resultHeadBytes = 9

// RetractingConfig names the window function that the operator calls. Its outputs become those of the operator.
type RetractingConfig struct {
	udf.Config
	Outputs []Output `json:"outputs"`
}

// Output is an output of a window function.
type Output struct {
	Name    string `json:"name"`
	Columns string `json:"columns"`
}

// bind gives the columns of a firing the types that the function declares.
func (c *RetractingConfig) bind(l *layout, declared *schema.Schema) (err error) {
	fields := slices.Clone(l.output.Fields)
	for _, f := range declared.Fields {
		at := l.output.Index(f.Name)
		if at < 0 {
			return native.Refuse(nearest.Suggest(f.Name, l.output.Names()), "function %s requires column %s, but a window has no such column", c.Function, f.Name)
		}
		if !project.Widens(fields[at].Type, f.Type) {
			return native.Refuse("", "input column %s of function %s must have type %s, but has type %s", f.Name, c.Function, fields[at].Type, f.Type)
		}
		fields[at].Type, l.arguments = f.Type, append(l.arguments, at)
	}
	for _, out := range c.Outputs {
		columns, err := schema.Parse(out.Columns)
		if err != nil {
			return fmt.Errorf("cannot parse an output schema of the window function: %w", err)
		}
		l.results = append(l.results, columns)
	}
	if len(l.results) == 0 {
		return native.Refuse("", "function %s has no output", c.Function)
	}
	l.output, err = schema.New(fields...)
	return err
}

func (c *RetractingConfig) plan(p *native.Plan, l *layout, shape string) {
	p.Output = l.results[0]
	for i, columns := range l.results {
		if shape += ";" + columns.String(); i > 0 {
			p.Side = append(p.Side, native.Side{Name: c.Outputs[i].Name, Schema: columns})
		}
	}
	p.State = append(p.State, jobgraph.State{Name: "results", Kind: "map", Form: "hosted", Codec: "window results", Value: shape})
}

// step is a pending change to the results of a window: a firing replaces them, and any other step makes them final.
type step struct {
	slot  state.Slot
	fires bool
	// The results are stored under the ends from firstEnd to end. A session includes those that were merged into it.
	firstEnd, end int64
}

// retractor calls the window function, and replaces the previous results of each window that fires.
type retractor struct {
	o        *Operator
	function mapper
	formats  []*packed.Format
	out      []*batch.Builder

	steps   []step
	next    int          // the first step that has not been applied
	firings *batch.Batch // one row per step that fires
	err     error        // from a method of udf.Results

	columns []frame.Column
	rows    []int // the next row of each output of a call
}

func newRetractor(o *Operator, function mapper) *retractor {
	r := &retractor{o: o, function: function, rows: make([]int, len(o.results))}
	for _, columns := range o.results {
		r.formats, r.out = append(r.formats, packed.New(columns)), append(r.out, batch.NewBuilder(columns))
	}
	return r
}

func (r *retractor) enqueue(slot state.Slot, w *window, fires bool) {
	s := step{slot: slot, fires: fires, firstEnd: w.end, end: w.end}
	if r.o.config.Window == Session {
		s.firstEnd = w.start + 1
	}
	r.steps = append(r.steps, s)
}

// flush applies the pending steps and emits their changes.
func (r *retractor) flush() error {
	if r.o.out.Len() > 0 {
		r.firings, r.columns = r.o.out.Finish("", 0), r.columns[:0]
		defer r.firings.Release()
		for _, at := range r.o.arguments {
			r.columns = append(r.columns, r.firings.Columns[at])
		}
		if err := r.function.Map(r.columns, r.firings.Len(), r); err != nil {
			return err
		}
	}
	r.nextFiring()
	r.steps, r.next = r.steps[:0], 0
	r.emitBatches(true)
	return r.err
}

// nextFiring applies the steps before the next one that fires, and returns that step.
func (r *retractor) nextFiring() (s step) {
	for r.next < len(r.steps) {
		if s, r.next = r.steps[r.next], r.next+1; s.fires {
			break
		}
		r.takeResults(s)
	}
	return s
}

// takeResults deletes the stored results of a window and returns them.
func (r *retractor) takeResults(s step) (results [][]byte) {
	store := &r.o.store
	var keys [][]byte
	store.cursor.Begin(store.Backend, s.slot, resultsState, store.keyOf(s.firstEnd))
	for key, value, ok := store.cursor.Next(); ok && numberAt(key, 0) <= s.end; key, value, ok = store.cursor.Next() {
		keys, results = append(keys, bytes.Clone(key)), append(results, bytes.Clone(value))
	}
	for _, key := range keys {
		store.DeleteEntry(s.slot, resultsState, key)
	}
	return results
}

// Fail implements udf.Results. It retracts the previous results of the window, which are outdated.
func (r *retractor) Fail(row int, reason string) {
	s := r.nextFiring()
	if r.err == nil {
		r.err = r.o.ctx.Refuse(reason, r.firings, row)
	}
	if r.err == nil {
		r.err = r.replace(s, nil)
	}
	r.emitBatches(false)
}

// Take implements udf.Results.
func (r *retractor) Take(first, n int, outputs []frame.Output) {
	clear(r.rows)
	for cause := 0; cause < n && r.err == nil; cause++ {
		results := r.encodeResults(outputs, uint32(cause), r.firings.Time(first+cause))
		if slices.ContainsFunc(results, func(result []byte) bool { return len(result) > state.MaxValueBytes }) {
			r.Fail(first+cause, fmt.Sprintf("a result of a window with allowed lateness can be at most %d bytes long", state.MaxValueBytes))
		} else if r.err = r.replace(r.nextFiring(), results); r.err == nil {
			r.emitBatches(false)
		}
	}
}

// encodeResults returns the output rows of the next cause in their stored form.
func (r *retractor) encodeResults(outputs []frame.Output, cause uint32, at int64) (results [][]byte) {
	for i := range r.rows {
		out, row := &outputs[i], &r.rows[i]
		for ; *row < out.Rows && out.Causes[*row] == cause; *row++ {
			time := at
			if out.Times != nil {
				time = out.Times[*row]
			}
			results = append(results, r.formats[i].Append(binary.BigEndian.AppendUint64([]byte{byte(i)}, uint64(time)), out.Columns, *row))
		}
	}
	return results
}

// replace retracts the previous results of a window, and emits and stores the new ones.
func (r *retractor) replace(s step, results [][]byte) error {
	previous := r.takeResults(s)
	retraction, insertion := batch.Delete, batch.Insert
	if len(previous) == 1 && len(results) == 1 && previous[0][0] == results[0][0] {
		retraction, insertion = batch.UpdateBefore, batch.UpdateAfter
	}
	for _, result := range previous {
		if err := r.appendChange(result, retraction); err != nil {
			return err
		}
	}
	for seq, result := range results {
		if err := r.o.store.PutEntry(s.slot, resultsState, r.o.store.keyOf(s.end, int64(seq)), result); err != nil {
			return fmt.Errorf("cannot store a window result: %w", err)
		}
		if err := r.appendChange(result, insertion); err != nil {
			return err
		}
	}
	return nil
}

func (r *retractor) appendChange(result []byte, kind batch.Kind) error {
	if len(result) < resultHeadBytes || int(result[0]) >= len(r.out) {
		return fmt.Errorf("cannot decode a window result: %w", state.ErrDamaged)
	}
	out := r.out[result[0]]
	if err := r.formats[result[0]].Read(result[resultHeadBytes:], out.Rows, 0); err != nil {
		return fmt.Errorf("cannot decode a window result: %w", err)
	}
	out.EndChange(int64(binary.BigEndian.Uint64(result[1:])), kind)
	return nil
}

// emitBatches emits the outputs that are full, or all that have rows.
func (r *retractor) emitBatches(all bool) {
	for i, out := range r.out {
		if r.err == nil && out.Len() > 0 && (all || out.Full()) {
			r.err = r.o.ctx.Output.Emit(i, out.Finish("", 0))
		}
	}
}
