// Package match is the native operator for MATCH_RECOGNIZE. It advances all partial matches
// together. The first to complete is emitted, and determines where the next match can start.
package match

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/eventtimebuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// The states, behind those of the queue.
const (
	rowsWaiting state.ID = iota
	nextNumber
	rows // those that a run has
	runs
)

// Operator matches a pattern in one input.
type Operator struct {
	*compiled
	ctx      *operator.Context
	config   Config
	queue    *eventtimebuffer.Queue
	read     *batch.Builder // rows of the input
	refs     *batch.Builder
	out      *batch.Builder
	time     int
	keys     []int
	columns  []int // by reference
	sets     []*aggfunc.Set
	cursor   state.Cursor
	selected []int32
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	var err error
	if o.queue, err = eventtimebuffer.New(ctx, eventtimebuffer.Options{Time: o.config.Time, Then: o.config.Order, Rows: rowsWaiting, Next: nextNumber}); err != nil {
		return err
	}
	in := ctx.Inputs[0]
	out, refs, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	if o.compiled, err = o.config.compile(refs); err != nil {
		return err
	}
	o.read, o.refs, o.out, o.time = batch.NewBuilder(in), batch.NewBuilder(refs), batch.NewBuilder(out), in.Index(o.config.Time)
	for _, k := range ctx.Key[0][o.config.Hidden:] {
		o.keys = append(o.keys, in.Index(k))
	}
	for _, r := range o.config.References {
		var set *aggfunc.Set
		if r.Kind == Aggregate {
			if set, err = aggfunc.New([]aggfunc.Call{*r.Call}, in, false); err != nil {
				return err
			}
		}
		o.columns, o.sets = append(o.columns, in.Index(r.Column)), append(o.sets, set)
	}
	return nil
}

// Process buffers rows until the watermark passes them.
func (o *Operator) Process(_ int, b *batch.Batch) error { return o.queue.Put(b) }

// release goes on with the pattern over the rows of a key whose turn has come.
func (o *Operator) release(slot state.Slot) error {
	fresh := o.queue.Take(slot)
	if len(fresh) == 0 {
		return nil
	}
	s := o.ctx.State
	stored, _ := s.Get(slot, runs)
	live, err := readRuns(stored)
	if err != nil {
		return err
	}
	old := eventtimebuffer.Read(s, &o.cursor, slot, rows, nil)
	for _, list := range [][]eventtimebuffer.Entry{old, fresh} {
		for i := range list {
			if err := o.queue.Format.Read(list[i].Row, o.read.Rows, 0); err != nil {
				return fmt.Errorf("read a MATCH_RECOGNIZE row: %w", err)
			}
			o.read.EndRow(batch.NoTime)
		}
	}
	b := o.read.Finish("", 0)
	defer b.Release()
	for i := len(old); i < b.Physical(); i++ {
		if live, err = o.step(b, i, live); err != nil {
			return err
		}
	}
	return o.keep(slot, old, fresh, live)
}

// keep stores the runs, and the rows that they have.
func (o *Operator) keep(slot state.Slot, old, fresh []eventtimebuffer.Entry, live []run) error {
	first := len(old) + len(fresh)
	for _, r := range live {
		first = min(first, r.start)
	}
	s := o.ctx.State
	for _, e := range old[:min(first, len(old))] {
		s.DeleteEntry(slot, rows, e.Key)
	}
	for _, e := range fresh[max(first-len(old), 0):] {
		if err := s.PutEntry(slot, rows, e.Key, e.Row); err != nil {
			return fmt.Errorf("store a MATCH_RECOGNIZE row: %w", err)
		}
	}
	for i := range live {
		live[i].start -= first
	}
	if len(live) == 0 {
		s.Clear(slot, runs)
		return nil
	}
	if err := s.Put(slot, runs, appendRuns(nil, live)); err != nil {
		return fmt.Errorf("store %d partial matches: %w", len(live), err)
	}
	return nil
}

// step follows all runs by one row, and begins one with it.
func (o *Operator) step(b *batch.Batch, row int, live []run) ([]run, error) {
	var next, done []run
	for _, r := range append(live, run{start: row, element: -1}) {
		if o.config.Within > 0 && r.start < row && o.timeAt(b, row)-o.timeAt(b, r.start) >= o.config.Within || len(r.taken) >= MaxRows {
			continue
		}
		for _, n := range o.follow(b, row, &r) {
			if o.complete(&n) {
				done = append(done, n)
			} else {
				next = append(next, n)
			}
		}
	}
	return o.finish(b, row, next, done)
}

func (o *Operator) timeAt(b *batch.Batch, row int) int64 { return b.Columns[o.time].IntAt(row) }

// follow gives the ways in which a run can take a row.
func (o *Operator) follow(b *batch.Batch, row int, r *run) []run {
	var out []run
	from := r.element + 1
	if r.element >= 0 {
		e := &o.config.Pattern[r.element]
		room := e.Most == 0 || r.count < e.Most
		fits := (room || e.Greedy) && o.fits(b, row, r, e.Variable)
		if room && fits {
			out = append(out, r.with(e.Variable, r.element, r.count+1))
		}
		// What fits a greedy part is never the beginning of the next, even where that part is full.
		if r.count < e.Least || fits && e.Greedy {
			return out
		}
	}
	for ; from < len(o.config.Pattern); from++ {
		e := &o.config.Pattern[from]
		fits := o.fits(b, row, r, e.Variable)
		if fits {
			out = append(out, r.with(e.Variable, from, 1))
		}
		if e.Least > 0 || fits && e.Greedy {
			break
		}
	}
	return out
}

// complete tells whether the pattern can end with the run's last row.
func (o *Operator) complete(r *run) bool {
	if r.count < o.config.Pattern[r.element].Least {
		return false
	}
	for _, e := range o.config.Pattern[r.element+1:] {
		if e.Least > 0 {
			return false
		}
	}
	return true
}

// finish gives the matches that a row completed, the earliest begun first, and drops
// the runs that they rule out.
func (o *Operator) finish(b *batch.Batch, row int, live, done []run) ([]run, error) {
	for len(done) > 0 {
		first := 0
		for i := range done {
			if done[i].start < done[first].start {
				first = i
			}
		}
		m := done[first]
		if err := o.emit(b, &m); err != nil {
			return nil, err
		}
		from, only := o.skip(&m, row)
		if from == m.start && !only {
			return nil, errSkip{}
		}
		out := func(r run) bool { return r.start < from && !only || only && r.start == m.start }
		live, done = without(live, out), without(done, out)
	}
	return live, nil
}

// errSkip is a mistake of the query.
type errSkip struct{}

func (errSkip) Error() string {
	return "AFTER MATCH SKIP TO refers to the first row of the match, which would cause an infinite loop"
}

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (errSkip) UserFault() bool { return true }

// skip says where the next match may begin; only: everywhere but at the start of this one.
func (o *Operator) skip(m *run, row int) (from int, only bool) {
	switch o.config.Skip {
	case PastLastRow:
		return row + 1, false
	case ToFirst:
		for i, v := range m.taken {
			if int(v) == o.config.SkipTo {
				return m.start + i, false
			}
		}
	case ToLast:
		for i := len(m.taken) - 1; i >= 0; i-- {
			if int(m.taken[i]) == o.config.SkipTo {
				return m.start + i, false
			}
		}
	}
	return 0, true
}

func without(list []run, out func(run) bool) []run {
	kept := list[:0]
	for _, r := range list {
		if !out(r) {
			kept = append(kept, r)
		}
	}
	return kept
}

// fits tells whether a row can be one of a variable, behind those of a run.
func (o *Operator) fits(b *batch.Batch, row int, r *run, variable int) bool {
	at := o.defines[variable]
	if at < 0 {
		return true
	}
	with := r.with(variable, 0, 0)
	one := o.resolve(b, &with)
	defer one.Release()
	o.program.Load(one, o.ctx.Clock())
	if cap(o.selected) == 0 {
		o.selected = make([]int32, 0, 8)
	}
	return len(o.program.Filter(at, o.selected[:0])) > 0
}

// resolve gives the references of a run as one row.
func (o *Operator) resolve(b *batch.Batch, r *run) *batch.Batch {
	o.refs.Column(0).AppendBool(true)
	for i := range o.config.References {
		ref, out := &o.config.References[i], o.refs.Column(i+1)
		if o.sets[i] != nil {
			o.aggregate(o.sets[i], b, r, ref, i+1)
			continue
		}
		if at, ok := r.find(ref); ok {
			out.AppendFrom(&b.Columns[o.columns[i]], at)
		} else {
			out.AppendNull()
		}
	}
	o.refs.EndRow(batch.NoTime)
	return o.refs.Finish("", 0)
}

// find gives the row that a reference means.
func (r *run) find(ref *Reference) (int, bool) {
	left := ref.Offset
	for n := range r.taken {
		i := n
		if ref.Kind == Last {
			i = len(r.taken) - 1 - n
		}
		if ref.Variable >= 0 && int(r.taken[i]) != ref.Variable {
			continue
		}
		if left == 0 {
			return r.start + i, true
		}
		left--
	}
	return 0, false
}

func (o *Operator) aggregate(set *aggfunc.Set, b *batch.Batch, r *run, ref *Reference, column int) {
	in := aggfunc.Rows{Columns: b.Columns, Accs: [][]byte{make([]byte, set.Width())}, Shelves: &aggfunc.Held{}}
	for i, v := range r.taken {
		if ref.Variable < 0 || int(v) == ref.Variable {
			in.Rows, in.Groups = append(in.Rows, int32(r.start+i)), append(in.Groups, 0)
		}
	}
	if err := set.Add(&in); err != nil {
		o.refs.Column(column).AppendNull()
		return
	}
	if err := set.Write(in.Accs[0], in.Shelves, 0, o.refs, column); err != nil {
		o.refs.Column(column).AppendNull()
	}
}

// emit gives the measures of a match.
func (o *Operator) emit(b *batch.Batch, m *run) error {
	one := o.resolve(b, m)
	defer one.Release()
	o.program.Load(one, o.ctx.Clock())
	for i, c := range o.keys {
		o.out.Column(i).AppendFrom(&b.Columns[c], m.start)
	}
	for i, at := range o.measures {
		v, keep := o.program.Value(at), batch.New(one.Schema)
		out := o.out.Column(len(o.keys) + i)
		column := v.Column(out.Type(), 1, nil, keep)
		out.AppendFrom(&column, 0)
		keep.Release()
	}
	if failed := o.program.Failed(); len(failed) > 0 {
		o.out.Cancel()
		return o.ctx.Refuse(failed[0].Text, b, m.end()-1)
	}
	o.out.EndRow(batch.NoTime)
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark processes the rows that it has passed, and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	return o.queue.Watermark(input, w, o.release, o.flush)
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the buffered rows and the partial matches.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return o.queue.Snapshot(), nil
}

// EndOfInput does nothing, because the final watermark emitted all results.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
