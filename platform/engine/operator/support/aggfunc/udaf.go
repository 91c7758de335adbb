package aggfunc

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
)

// An aggregate can be a UDF in a module. The UDF serializes its state for a group, which is stored in the group's map together with
// its latest result. The UDF is therefore called once per batch, for all groups in the batch, and never for a known result.

// Folder computes a user-defined aggregate.
type Folder interface {
	// Fold passes the next state of each group to answer. The slices are valid until answer returns.
	Fold(values *frame.Column, groups []Fold, answer func(group int, next Folded)) error
}

// Fold is the operation to apply to a group.
type Fold struct {
	State  []byte   // nil for a new group
	Add    []int32  // the rows of the column to add
	Remove []int32  // the rows to retract
	Merge  [][]byte // states of other parts of the group
}

// Folded is a function's result for a group, or its error.
type Folded struct {
	State []byte
	Value *frame.Column
	Row   int // of Value
	Why   string
}

// Folders opens the functions of one operator.
type Folders interface {
	Open(ctx *operator.Context, c Call) (Folder, error)
	Prepare(ctx context.Context, module string) error
	Close() error
}

// MaxStateBytes is the maximum size of a function's state per group.
const MaxStateBytes = 1 << 20

// Refused is a row for which a function fails.
type Refused struct {
	Row int32
	Why string
}

// folded is the aggregate function that delegates to a UDF.
//
//	map: | number of the call 1 | -> | rows 8 | length of the state | the state | the value |
type folded struct {
	value
	call    Call
	id      []byte
	column  int
	folder  Folder // nil if the aggregate is only planned or read
	groups  []uint32
	folds   []Fold
	counts  []int64
	at      []int32 // by group: its 1-based index in folds
	entries [][]byte
	tried   bool // entries already contains the outcome for the next rows
}

func newFolded(c *Call, id byte, at int) (*folded, error) {
	t, err := c.Type.Columns()
	if err != nil {
		return nil, fmt.Errorf("aggregate %s: %w", c.Fn, err)
	}
	return &folded{value: newValue(t), call: *c, id: []byte{id}, column: at}, nil
}

func (*folded) needsMap() bool { return true }
func (*folded) width() int     { return 0 }

// Folds reports whether any aggregate is a UDF.
func (s *Set) Folds() bool { return len(s.folds) > 0 }

// Bind opens the UDFs.
func (s *Set) Bind(ctx *operator.Context, folders Folders) (err error) {
	for _, f := range s.folds {
		if folders == nil {
			return fmt.Errorf("aggregate %s: user-defined functions are not supported in this execution mode", f.call.Fn)
		}
		if f.folder, err = folders.Open(ctx, f.call); err != nil {
			return err
		}
	}
	return nil
}

// Try adds rows to the UDFs before the built-in aggregates see them. The caller must remove the
// rows that fail and retry the others. Add stores the outcome.
func (s *Set) Try(r *Rows) ([]Refused, error) {
	for i := range s.calls {
		c := &s.calls[i]
		f, ok := c.function.(*folded)
		if !ok {
			continue
		}
		in := r
		if c.filter >= 0 {
			in = c.filtered(r)
		}
		if refused, err := f.try(in); err != nil || len(refused) > 0 {
			return refused, err
		}
	}
	return nil, nil
}

// gather groups the rows.
func (f *folded) gather(r *Rows) {
	for _, g := range f.groups {
		f.at[g] = 0
	}
	f.groups, f.folds, f.counts = f.groups[:0], f.folds[:0], f.counts[:0]
	for len(f.at) < len(r.Accs) {
		f.at = append(f.at, 0)
	}
	col := &r.Columns[f.column]
	for i, g := range r.Groups {
		row := r.Rows[i]
		if col.Null(int(row)) {
			continue
		}
		if f.at[g] == 0 {
			f.groups = append(f.groups, g)
			if len(f.folds) < cap(f.folds) { // reuse its row slices
				f.folds = f.folds[:len(f.folds)+1]
				last := &f.folds[len(f.folds)-1]
				*last = Fold{Add: last.Add[:0], Remove: last.Remove[:0]}
			} else {
				f.folds = append(f.folds, Fold{})
			}
			f.counts = append(f.counts, 0)
			f.at[g] = int32(len(f.folds))
		}
		at := f.at[g] - 1
		if fold := &f.folds[at]; r.sign(i) < 0 {
			fold.Remove = append(fold.Remove, row)
		} else {
			fold.Add = append(fold.Add, row)
		}
		f.counts[at] += r.sign(i)
	}
	for i, g := range f.groups {
		if entry, ok := r.GroupMaps.Get(g, f.id); ok {
			f.counts[i] += load(entry)
			f.folds[i].State = stateOf(entry)
		}
	}
	for len(f.entries) < len(f.folds) {
		f.entries = append(f.entries, nil)
	}
}

func stateOf(entry []byte) []byte {
	n, size := binary.Uvarint(entry[8:])
	return entry[8+size:][:n:n]
}

func valueOfEntry(entry []byte) []byte {
	n, size := binary.Uvarint(entry[8:])
	return entry[8+size+int(n):]
}

// pack encodes the stored entry of a group.
func (f *folded) pack(dst []byte, count int64, next Folded) ([]byte, string) {
	switch {
	case next.Why != "":
		return dst, next.Why
	case len(next.State) > MaxStateBytes:
		return dst, fmt.Sprintf("%s: the accumulator of a group has %d bytes, but the limit is %d", f.call.Fn, len(next.State), MaxStateBytes)
	}
	dst = binary.LittleEndian.AppendUint64(dst[:0], uint64(count))
	dst = binary.AppendUvarint(dst, uint64(len(next.State)))
	dst = append(dst, next.State...)
	return f.value.pack(dst, next.Value, next.Row), ""
}

func (f *folded) try(r *Rows) (refused []Refused, err error) {
	f.tried = false
	if f.gather(r); len(f.folds) == 0 {
		f.tried = true
		return nil, nil
	}
	col := &r.Columns[f.column]
	var failed []int
	err = f.folder.Fold(col, f.folds, func(i int, next Folded) {
		entry, why := f.pack(f.entries[i], f.counts[i], next)
		// The result of a group without values is NULL. A function such as a mean often fails to compute one.
		if f.entries[i] = entry; why != "" && f.counts[i] != 0 {
			failed = append(failed, i)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, i := range failed {
		fold := f.folds[i]
		h := halving{folded: f, values: col, state: fold.State}
		if err := h.rows(fold.Add, false); err != nil {
			return nil, err
		}
		if len(h.refused) == 0 { // otherwise the retractions are tried again without the rejected rows
			if err := h.rows(fold.Remove, true); err != nil {
				return nil, err
			}
		}
		refused = append(refused, h.refused...)
	}
	if len(failed) > 0 && len(refused) == 0 {
		return nil, fault{fmt.Sprintf("%s failed on a batch of rows, but succeeded on each row individually", f.call.Fn)}
	}
	f.tried = len(refused) == 0
	return refused, nil
}

// halving bisects the rows of a group to find those for which a function fails.
type halving struct {
	*folded
	values  *frame.Column
	state   []byte
	refused []Refused
}

func (h *halving) rows(rows []int32, remove bool) error {
	if len(rows) == 0 {
		return nil
	}
	one := Fold{State: h.state, Add: rows}
	if remove {
		one.Add, one.Remove = nil, rows
	}
	why := ""
	err := h.folder.Fold(h.values, []Fold{one}, func(_ int, next Folded) {
		if _, why = h.pack(nil, 0, next); why == "" {
			h.state = append([]byte{}, next.State...)
		}
	})
	switch {
	case err != nil || why == "":
		return err
	case len(rows) == 1:
		if remove {
			why += "; the retraction is not applied, so the aggregates of its group still include the row"
		}
		h.refused = append(h.refused, Refused{rows[0], why})
		return nil
	}
	half := len(rows) / 2
	if err := h.rows(rows[:half], remove); err != nil {
		return err
	}
	return h.rows(rows[half:], remove)
}

// add stores the outcome of Try.
func (f *folded) add(r *Rows) error {
	if !f.tried {
		refused, err := f.try(r)
		if err == nil && len(refused) > 0 {
			err = fault{refused[0].Why}
		}
		if err != nil {
			return err
		}
	}
	f.tried = false
	for i, g := range f.groups {
		if f.counts[i] == 0 {
			r.GroupMaps.Delete(g, f.id)
			continue
		}
		if err := r.GroupMaps.Put(g, f.id, f.entries[i]); err != nil {
			return err
		}
	}
	return nil
}

func (f *folded) merge(m *merging) error {
	from, ok := m.other.Get(m.fromGroup, f.id)
	if !ok {
		return nil
	}
	into, ok := m.groupMaps.Get(m.group, f.id)
	if !ok {
		return m.groupMaps.Put(m.group, f.id, append([]byte(nil), from...))
	}
	count, why := load(into)+load(from), ""
	err := f.folder.Fold(nil, []Fold{{State: stateOf(into), Merge: [][]byte{stateOf(from)}}}, func(_ int, next Folded) {
		f.bytes, why = f.pack(f.bytes, count, next)
	})
	switch {
	case err != nil:
		return err
	case why != "":
		return fault{"merge accumulators: " + why}
	}
	return m.groupMaps.Put(m.group, f.id, f.bytes)
}

func (f *folded) write(_ []byte, s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	entry, ok := s.Get(g, f.id)
	if !ok {
		out.AppendNull()
		return nil
	}
	return f.value.write(valueOfEntry(entry), out)
}

// fault is a function failure that cannot be attributed to a row.
type fault struct{ text string }

func (f fault) Error() string { return f.text }

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (fault) UserFault() bool { return true }

var errDistinct = errors.New("user-defined aggregates do not support DISTINCT")

// Choose removes the rows for which a UDF fails, and reports whether there were any.
func Choose(s *Set, r *Rows, b *batch.Batch, ctx *operator.Context) (refused bool, err error) {
	failedCall := func(why string, b *batch.Batch, row int) error {
		if ctx.RetractableErrors && batch.TakesBack(b.Kind(row)) { // the group keeps the row
			return ctx.RefusePermanently(why, b, row)
		}
		return ctx.Refuse(why, b, row)
	}
	for {
		refuse := ctx.Refuse
		bad, err := s.retractRejected(r)
		if err == nil && len(bad) == 0 {
			bad, err = s.Try(r)
			refuse = failedCall
		}
		if err != nil || len(bad) == 0 {
			return refused, err
		}
		refused = true
		if err := s.reject(r, bad, b, refuse); err != nil {
			return true, err
		}
	}
}

// reject reports rows of r, records them in their groups, and removes them from r.
func (s *Set) reject(r *Rows, bad []Refused, b *batch.Batch, refuse func(why string, b *batch.Batch, row int) error) error {
	out := make(map[int32]bool, len(bad))
	for _, one := range bad {
		out[one.Row] = true
		if err := refuse(one.Why, b, int(one.Row)); err != nil {
			return err
		}
	}
	kept := 0
	for i, row := range r.Rows {
		if out[row] {
			if err := s.recordRejected(r, i); err != nil {
				return err
			}
			continue
		}
		r.Rows[kept], r.Groups[kept] = row, r.Groups[i]
		if r.Signs != nil {
			r.Signs[kept] = r.Signs[i]
		}
		kept++
	}
	r.Rows, r.Groups = r.Rows[:kept], r.Groups[:kept]
	if r.Signs != nil {
		r.Signs = r.Signs[:kept]
	}
	return nil
}

// Prepare compiles the modules that an operator's aggregates need.
func Prepare(ctx context.Context, folders Folders, config json.RawMessage) error {
	var c struct {
		Calls []Call `json:"calls"`
	}
	if err := json.Unmarshal(config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	for i := range c.Calls {
		if c.Calls[i].Outside() && folders != nil {
			if err := folders.Prepare(ctx, c.Calls[i].Module); err != nil {
				return err
			}
		}
	}
	return nil
}
