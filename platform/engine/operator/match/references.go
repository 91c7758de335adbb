package match

import (
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
)

// includes reports whether the reference covers a row of a run, given the row's variable.
func (ref *Reference) includes(variable byte) bool {
	return int(variable) == ref.Variable || ref.Variable < 0 && variable != skipped
}

// fits reports whether the row after a run satisfies the condition of a variable. If the condition cannot be
// computed, fits returns false and sets o.failure.
func (o *Operator) fits(b *batch.Batch, r *run, variable int) bool {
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
	holds := len(o.program.Filter(at, o.selected[:0])) > 0
	if failed := o.program.Failed(); len(failed) > 0 {
		o.failure = failed[0].Text
		return false
	}
	return holds
}

// resolve returns the values of a run's references as one row.
func (o *Operator) resolve(b *batch.Batch, r *run) *batch.Batch {
	o.refs.Column(0).AppendBool(true)
	for i := range o.config.References {
		ref, out := &o.config.References[i], o.refs.Column(i+1)
		if o.sets[i] != nil {
			o.aggregate(o.sets[i], b, r, ref, i+1)
			continue
		}
		if ref.Kind == RowTime && r.expired {
			out.AppendInt64(o.deadline(b, r) + 1 - trigger.Millisecond)
		} else if at, ok := r.find(ref); ok {
			out.AppendFrom(&b.Columns[o.columns[i]], at)
		} else {
			out.AppendNull()
		}
	}
	o.refs.EndRow(batch.NoTime)
	return o.refs.Finish("", 0)
}

// find returns the row that a reference refers to.
func (r *run) find(ref *Reference) (int, bool) {
	left := ref.Offset
	for n := range r.taken {
		i := n
		if ref.Kind != First {
			i = len(r.taken) - 1 - n
		}
		if !ref.includes(r.taken[i]) {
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
	in := aggfunc.Rows{Columns: b.Columns, Accs: [][]byte{make([]byte, set.Width())}, GroupMaps: &aggfunc.MemoryMaps{}}
	for i, v := range r.taken {
		if ref.includes(v) {
			in.Rows, in.Groups = append(in.Rows, int32(r.start+i)), append(in.Groups, 0)
		}
	}
	if err := set.Add(&in); err != nil {
		o.refs.Column(column).AppendNull()
		return
	}
	if err := set.Write(in.Accs[0], in.GroupMaps, 0, o.refs, column); err != nil {
		o.refs.Column(column).AppendNull()
	}
}

// emit emits the measures of a match.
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
