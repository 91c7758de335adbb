package source

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// The limits of the update-before rows that wait in one split. Beyond them, the oldest becomes a delete.
const (
	maxPendingUpdates     = 64 << 10
	maxPendingUpdateBytes = 8 << 20
)

// pendingUpdates distinguishes the two meanings of an update-before row in one split of a versioned table. If an update-after
// row with the same key follows, the old version stays valid until the time of the new one. Otherwise the key has ceased to
// exist, and the row becomes a delete. A temporal join cannot decide this itself, because the shuffle separates the rows of
// an update that changes the key.
//
// The order of the split's rows alone decides, so a slow producer cannot change the result. Each update-before row is removed
// from the stream, and emitted again directly before the row that decides it. Other rows do not wait, and checkpoints store
// the undecided rows.
type pendingUpdates struct {
	columns []int // of the primary key
	upserts bool
	format  *packed.Format
	out     *batch.Builder
	key     []byte
	err     error // the first failure to decode a row

	open  list.List // of *pendingUpdate, in the order of the split
	byKey map[string]*list.Element
	runs  map[uint64]int // the number of open rows of each run
	bytes int
	runState
	warnAt int64 // see warnOfPendingUpdates
}

// runState tracks runs, which are sequences of consecutive update-before rows.
type runState struct {
	Run   uint64 `json:"run"`
	InRun bool   `json:"in_run,omitempty"`
	// NewKeys counts the update-after rows without an open row of their key since the last run.
	NewKeys int `json:"new_keys,omitempty"`
}

type pendingUpdate struct {
	Row      []byte `json:"row"` // packed
	Run      uint64 `json:"run"`
	Time     int64  `json:"time"`
	Sequence uint64 `json:"sequence,omitempty"` // see batch.Origin
	Index    int32  `json:"index,omitempty"`
	key      string
}

func newPendingUpdates(rows *schema.Schema, columns []int, upserts bool) *pendingUpdates {
	return &pendingUpdates{
		columns: columns, upserts: upserts, format: packed.NewWithSignedZero(rows), out: batch.NewBuilder(rows),
		byKey: map[string]*list.Element{}, runs: map[uint64]int{},
	}
}

// pair takes ownership of the next batch of the split, and returns the rows to emit, or nil.
func (u *pendingUpdates) pair(b *batch.Batch) (*batch.Batch, error) {
	if u.open.Len() == 0 && bytes.IndexByte(b.Kinds, batch.UpdateBefore) < 0 {
		return b, nil
	}
	defer b.Release()
	for i := range b.Len() {
		u.add(b, b.Row(i))
	}
	return u.take(b.Origin)
}

// finish returns all open rows as deletes, or nil.
func (u *pendingUpdates) finish() (*batch.Batch, error) {
	for u.open.Len() > 0 {
		u.decide(u.open.Front(), batch.Delete)
	}
	return u.take(nil)
}

func (u *pendingUpdates) take(origin *batch.Origin) (*batch.Batch, error) {
	if u.err != nil || u.out.Len() == 0 {
		return nil, u.err
	}
	if origin != nil {
		return u.out.Finish(origin.Topic, origin.Partition), nil
	}
	b := u.out.Finish("", 0)
	b.Origin = nil
	return b, nil
}

func (u *pendingUpdates) keyOf(b *batch.Batch, row int) []byte {
	u.key = u.key[:0]
	for _, c := range u.columns {
		u.key = key.AppendColumn(u.key, &b.Columns[c], row, key.Inner)
	}
	return u.key
}

func (u *pendingUpdates) add(b *batch.Batch, row int) {
	kind, p := b.Kind(row), pendingUpdate{Time: b.Time(row)}
	if o := b.Origin; o != nil {
		p.Sequence, p.Index = o.Sequences[row], o.Rows[row]
	}
	switch same := u.byKey[string(u.keyOf(b, row))]; {
	case same != nil && kind == batch.UpdateAfter:
		u.decide(same, batch.UpdateBefore)
	case same != nil:
		u.decide(same, batch.Delete)
	case kind == batch.UpdateAfter:
		u.NewKeys++
		u.decideKeyChanges(false)
	}
	if kind != batch.UpdateBefore {
		u.InRun = false
		u.out.Rows.AppendRow(b.Columns, row)
		u.out.EndReadChange(p.Time, p.Sequence, p.Index, kind)
		u.decideKeyChanges(false)
		return
	}
	u.decideKeyChanges(true)
	if !u.InRun {
		u.Run, u.InRun = u.Run+1, true
	}
	p.Run = u.Run
	u.hold(p, b, row)
	for u.open.Len() > maxPendingUpdates || u.bytes > maxPendingUpdateBytes && u.open.Len() > 1 {
		u.decide(u.open.Front(), batch.Delete)
	}
}

// decideKeyChanges deletes an old key for each new key, once the last run has no other open rows or another run starts.
func (u *pendingUpdates) decideKeyChanges(newRun bool) {
	if last := u.open.Back(); last != nil && !newRun && u.NewKeys < u.runs[last.Value.(*pendingUpdate).Run] {
		return
	}
	for range min(u.NewKeys, u.open.Len()) {
		u.decide(u.open.Back(), batch.Delete)
	}
	u.NewKeys = 0
}

func (u *pendingUpdates) hold(p pendingUpdate, b *batch.Batch, row int) {
	p.Row, p.key = u.format.Append(nil, b.Columns, row), string(u.keyOf(b, row))
	u.byKey[p.key], u.bytes = u.open.PushBack(&p), u.bytes+len(p.Row)
	u.runs[p.Run]++
}

func (u *pendingUpdates) decide(e *list.Element, kind batch.Kind) {
	p := u.open.Remove(e).(*pendingUpdate)
	delete(u.byKey, p.key)
	if u.runs[p.Run]--; u.runs[p.Run] == 0 {
		delete(u.runs, p.Run)
	}
	if u.bytes -= len(p.Row); u.open.Len() == 0 {
		u.warnAt = 0
	}
	if kind == batch.UpdateBefore && u.upserts { // it would delete the old version
		return
	}
	u.err = errors.Join(u.err, u.format.Read(p.Row, u.out.Rows, 0))
	u.out.EndReadChange(p.Time, p.Sequence, p.Index, kind)
}

// pull returns the next rows of an input whose read function returns nil at its end.
func (u *pendingUpdates) pull(read func() (*batch.Batch, error)) (*batch.Batch, error) {
	for {
		b, err := read()
		if err != nil {
			return nil, err
		}
		if b == nil {
			return u.finish()
		}
		if b, err = u.pair(b); b != nil || err != nil {
			return b, err
		}
	}
}

// keyColumns returns the indexes of the named columns.
func keyColumns(rows *schema.Schema, names []string) (columns []int, err error) {
	for _, name := range names {
		if rows.Index(name) < 0 {
			return nil, fmt.Errorf("primary key column %q not found; the source has the columns %v", name, rows.Names())
		}
		columns = append(columns, rows.Index(name))
	}
	return columns, nil
}

// PairUpdates applies Config.VersionKey to an input that is read without this operator. read returns the next batch, or nil
// at the end of the input, and so does the returned function.
func PairUpdates(c *Config, rows *schema.Schema, read func() (*batch.Batch, error)) (func() (*batch.Batch, error), error) {
	columns, err := keyColumns(rows, c.VersionKey)
	if len(columns) == 0 {
		return read, err
	}
	pending := newPendingUpdates(rows, columns, keyOption(c.Options) != "")
	return func() (*batch.Batch, error) { return pending.pull(read) }, nil
}
