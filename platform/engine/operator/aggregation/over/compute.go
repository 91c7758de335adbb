package over

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// place is a window function that depends on a row's position, with its column indexes.
type place struct {
	Call
	column, otherwise int
}

// compute computes the results of the fresh rows, which follow the rows that are already in the frame. It returns how
// many rows have left the frame.
func (o *Operator) compute(slot state.Slot, old, fresh []eventtimebuffer.Entry, unread int) (left int, err error) {
	for _, list := range [][]eventtimebuffer.Entry{old, fresh} {
		for i := range list {
			if err := o.queue.Format.Read(list[i].Row, o.rows.Rows, 0); err != nil {
				return 0, fmt.Errorf("cannot read an OVER window row: %w", err)
			}
			o.rows.EndRow(batch.NoTime)
		}
	}
	b := o.rows.Finish("", 0)
	defer b.Release()
	if o.config.Time != "" && o.config.Closes != "" {
		if times := &b.Columns[o.ctx.Inputs[0].Index(o.config.Closes)]; !times.Null(len(old)) {
			o.queue.ScheduleClose(slot, times.IntAt(len(old)))
		}
	}
	all := append(append([]eventtimebuffer.Entry(nil), old...), fresh...)
	f := &window{
		Operator: o, all: all, columns: b.Columns, entered: len(old), unread: unread,
		rows: aggfunc.Rows{Columns: b.Columns, Accs: [][]byte{o.ctx.State.Mutable(slot, accumulators, o.set.Width())}},
	}
	if o.set.UsesMaps() {
		f.rows.GroupMaps = &aggfunc.StateMaps{Backend: o.ctx.State, ID: groupMaps, Slots: []state.Slot{slot}}
	}
	f.ranks()
	for i := len(old); i < len(all); i++ {
		if err := f.append(i, o.out); err != nil {
			return 0, err
		}
		o.out.EndRow(batch.NoTime)
		if o.out.Full() {
			if err := o.flush(); err != nil {
				return 0, err
			}
		}
	}
	return f.leave(len(all)), nil
}

// window is the frame as it moves over the rows of a key.
type window struct {
	*Operator
	all     []eventtimebuffer.Entry
	columns []frame.Column
	rows    aggfunc.Rows
	entered int // rows that have been added to the accumulator
	left    int // rows that have been removed from it
	unread  int // rows of the frame that are missing from all, between the stored and the fresh ones

	before prefix // the rows of the key that precede all

	rank, dense []int64 // by row, if a function requires them
	peers       []int   // by row: the number of rows up to and including its last peer
}

// append appends row i with the results of the functions.
func (w *window) append(i int, out *batch.Builder) error {
	if err := w.move(i); err != nil {
		return err
	}
	for c := range w.columns {
		out.Column(c).AppendFrom(&w.columns[c], i)
	}
	if err := w.set.Write(w.rows.Accs[0], w.rows.GroupMaps, 0, out, len(w.columns)); err != nil {
		return err
	}
	for n := range w.places {
		w.write(&w.places[n], i, out.Column(len(w.columns)+len(w.set.Results)+n))
	}
	return nil
}

// move advances the frame to that of row i.
func (w *window) move(i int) error {
	if last := w.last(i); last > w.entered {
		if err := w.add(w.entered, last, 1); err != nil {
			return err
		}
		w.entered = last
	}
	first := min(w.first(i), w.entered)
	if first > w.left {
		if err := w.add(w.left, first, -1); err != nil {
			return err
		}
		w.left = first
	}
	return nil
}

// last returns the index after the last row of the frame of row i.
func (w *window) last(i int) int {
	n, reach := len(w.all), w.config.Following
	switch {
	case w.config.ToLast:
		return n
	case w.config.Rows:
		return int(max(0, min(int64(n), int64(i+1)+max(min(reach, int64(n)), -int64(n)))))
	}
	at := w.entered
	for at < n && !w.apart(at, i, reach, 1) {
		at++
	}
	return at
}

// first returns the index of the first row of the frame of row i.
func (w *window) first(i int) int {
	begin := w.config.Skips - w.config.Preceding
	switch {
	case w.config.Preceding < 0:
		return 0
	case w.config.Rows:
		at := int64(i + w.unread)
		return int(max(0, at+max(begin, -at)))
	}
	at := w.left
	for at < len(w.all) && w.apart(at, i, begin, -1) {
		at++
	}
	return at
}

// apart reports whether a row is beyond the given distance from row i, after it (side 1) or before it (side -1). Peers
// are never apart, and rows with a NULL sort value are in range only of each other.
func (w *window) apart(at, i int, distance int64, side int) bool {
	if distance != 0 {
		here, none := w.value(i)
		there, lacks := w.value(at)
		if !none && !lacks {
			if difference := there - here; (difference < 0) == (there < here) {
				return cmp.Compare(difference, distance) == side
			}
			return cmp.Compare(there, here) == side // the difference overflows, so it exceeds every distance
		}
	}
	return bytes.Compare(w.all[at].Place(), w.all[i].Place()) == side
}

// value returns the sort value of a row, if rows are ordered by a number or a time.
func (w *window) value(i int) (v int64, null bool) {
	place := w.all[i].Place()
	if len(w.config.Order) > 0 && w.config.Order[0].NullsApart {
		place = place[1:]
	}
	if len(place) < numberBytes {
		return 0, true
	}
	return ordering.TimeOf(place), false
}

// numberBytes is the size of a number in a sort key, after the byte that marks it as not NULL.
const numberBytes = 9

// leave returns how many rows cannot be part of the next row's frame.
func (w *window) leave(n int) int {
	switch {
	case len(w.places) > 0 && w.config.Preceding >= 0:
		return max(0, n-int(w.config.Preceding))
	case w.config.Preceding < 0:
		return n // the accumulator has them all
	}
	return w.left
}

func (w *window) add(from, to int, sign int8) error {
	r := &w.rows
	r.Rows, r.Groups, r.Signs = r.Rows[:0], r.Groups[:0], r.Signs[:0]
	for i := from; i < to; i++ {
		r.Rows, r.Groups, r.Signs = append(r.Rows, int32(i)), append(r.Groups, 0), append(r.Signs, sign)
	}
	if w.config.Preceding < 0 {
		r.Signs = nil
	}
	return w.set.Add(r)
}

// ranks computes the ranks of the rows, if a function requires them.
func (w *window) ranks() {
	wanted := false
	for _, p := range w.places {
		wanted = wanted || p.Fn != Lag && p.Fn != Lead && p.Fn != RowNumber
	}
	if !wanted {
		return
	}
	from, n := len(w.rank), len(w.all)
	w.rank, w.dense, w.peers = append(w.rank, make([]int64, n-from)...), append(w.dense, make([]int64, n-from)...), append(w.peers, make([]int, n-from)...)
	for i := from; i < n; i++ {
		switch {
		case i == 0:
			w.rank[i], w.dense[i] = 1, 1
		case bytes.Equal(w.all[i].Place(), w.all[i-1].Place()):
			w.rank[i], w.dense[i] = w.rank[i-1], w.dense[i-1]
		default:
			w.rank[i], w.dense[i] = int64(i+1), w.dense[i-1]+1
		}
	}
	for i := n - 1; i >= from; i-- {
		if w.peers[i] = i + 1; i+1 < n && w.rank[i+1] == w.rank[i] {
			w.peers[i] = w.peers[i+1]
		}
	}
}

// write appends the result of a function that depends on the row's position.
func (w *window) write(p *place, i int, out *frame.ColumnBuilder) {
	n := int64(len(w.all))
	switch p.Fn {
	case Lag, Lead:
		at := i - int(p.Offset)
		if p.Fn == Lead {
			at = i + int(p.Offset)
		}
		there := at >= 0 && at < len(w.all)
		switch {
		case there:
			out.AppendFrom(&w.columns[p.column], at)
		case p.otherwise >= 0:
			out.AppendFrom(&w.columns[p.otherwise], i)
		default:
			out.AppendNull()
		}
	case RowNumber:
		out.AppendInt64(aggfunc.Count(w.rows.Accs[0]))
	case Rank:
		out.AppendInt64(w.before.count + w.rank[i])
	case DenseRank:
		out.AppendInt64(w.before.ranks + w.dense[i])
	case PercentRank:
		if n == 1 {
			out.AppendFloat64(0)
			return
		}
		out.AppendFloat64(float64(w.rank[i]-1) / float64(n-1))
	case CumeDist:
		out.AppendFloat64(float64(w.peers[i]) / float64(n))
	case Ntile:
		out.AppendInt64(tile(int64(i), n, p.Offset))
	}
}

// tile returns the NTILE bucket of row i of n. The first buckets have one more row than the others.
func tile(i, n, parts int64) int64 {
	size, more := n/parts, n%parts
	if i < more*(size+1) {
		return i/(size+1) + 1
	}
	return more + (i-more*(size+1))/size + 1
}
