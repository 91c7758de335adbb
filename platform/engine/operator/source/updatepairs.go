package source

import (
	"bytes"
	"container/list"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// How far a source looks ahead for the second row of an update.
const (
	maxLookaheadRows  = 16 << 10
	maxLookaheadBytes = 32 << 20
	// drainedPairWait applies if the split has been read to its end, and maxPairWait otherwise.
	drainedPairWait = 2 * time.Second
	maxPairWait     = time.Minute
)

// updatePairs distinguishes the two meanings of an update-before row in one split of a versioned table. If an update-after
// row with the same key follows, the old version stays valid until the time of the new one. Otherwise the key has ceased to
// exist, and the row becomes a delete. A temporal join cannot decide this itself, because the shuffle separates the rows of
// an update that changes the key.
//
// A fetch is held until all of its update-before rows are decided. Its position and its watermark are held with it, so
// there is no state to checkpoint.
type updatePairs struct {
	columns []int // of the primary key
	upserts bool
	key     []byte

	held        []*heldFetch
	rows, bytes int  // of held
	drained     bool // the last fetch reached the end of the split

	open  list.List // of *retraction, in the order of the split
	byKey map[string]*list.Element
	// newKeys counts the update-after rows without a matching retraction since the last update-before row.
	newKeys int
}

type heldFetch struct {
	fetched
	open  int   // the number of its undecided rows
	since int64 // when the task first found that it must wait; 0 until then
}

// retraction is an update-before row that is not decided yet.
type retraction struct {
	in  *heldFetch
	row int
	key string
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

// newUpdatePairs returns nil if there are no key columns.
func newUpdatePairs(columns []int, upserts bool) *updatePairs {
	if len(columns) == 0 {
		return nil
	}
	return &updatePairs{columns: columns, upserts: upserts, byKey: map[string]*list.Element{}}
}

// pull returns the next decided fetch. It calls read for as many further fetches as that requires, and returns false if
// read does. If u is nil, it only calls read.
func (u *updatePairs) pull(read func() (fetched, bool)) (fetched, bool) {
	for {
		if f, ok := u.next(); ok {
			return f, true
		}
		f, ok := read()
		if !ok || u == nil {
			return f, ok
		}
		u.add(f)
	}
}

// add takes ownership of the next fetch of the split.
func (u *updatePairs) add(f fetched) {
	if f.err != nil { // the job restarts and reads the held rows again
		u.discard()
	}
	h := &heldFetch{fetched: f}
	u.held, u.rows, u.bytes, u.drained = append(u.held, h), u.rows+int(f.records()), u.bytes+f.Bytes, f.Drained
	if b := f.Batch; b != nil && b.Kinds != nil && (u.open.Len() > 0 || bytes.IndexByte(b.Kinds, batch.UpdateBefore) >= 0) {
		kinds := b.Kinds
		h.Batch = b.View()
		copy(h.Batch.MakeKinds(), kinds)
		for i := range h.Batch.Len() {
			u.match(h, h.Batch.Row(i))
		}
	}
	if f.last {
		u.finish()
	}
}

// match decides the retraction that a row refers to.
func (u *updatePairs) match(h *heldFetch, row int) {
	b := h.Batch
	u.key = u.key[:0]
	for _, c := range u.columns {
		u.key = key.AppendColumn(u.key, &b.Columns[c], row, key.Inner)
	}
	switch same, kind := u.byKey[string(u.key)], b.Kinds[row]; {
	case same != nil && kind == batch.UpdateAfter:
		u.decide(same, batch.UpdateBefore)
	case same != nil:
		u.decide(same, batch.Delete)
	case kind == batch.UpdateAfter && u.open.Len() > 0:
		u.newKeys++
	}
	if b.Kinds[row] != batch.UpdateBefore {
		return
	}
	// A later update can restore an old key, so the updates that have changed a key are decided before it starts.
	for ; u.newKeys > 0 && u.open.Len() > 0; u.newKeys-- {
		u.decide(u.open.Back(), batch.Delete)
	}
	r := &retraction{in: h, row: row, key: string(u.key)}
	u.byKey[r.key], u.newKeys = u.open.PushBack(r), 0
	h.open++
}

func (u *updatePairs) decide(e *list.Element, kind batch.Kind) {
	r := u.open.Remove(e).(*retraction)
	delete(u.byKey, r.key)
	r.in.Batch.Kinds[r.row] = kind
	r.in.open--
}

// giveUp turns the undecided rows of the oldest waiting fetch into deletes.
func (u *updatePairs) giveUp() {
	for h := u.open.Front().Value.(*retraction).in; h.open > 0; {
		u.decide(u.open.Front(), batch.Delete)
	}
}

// finish decides all rows, because no more will follow.
func (u *updatePairs) finish() {
	for u.open.Len() > 0 {
		u.giveUp()
	}
}

// expire gives up on the fetches that have waited long enough. The reader's queue must be empty.
func (u *updatePairs) expire(now int64) {
	wait := maxPairWait
	if u.drained {
		wait = drainedPairWait
	}
	for _, h := range u.held {
		if h.since == 0 {
			h.since = now
		}
		if h.open > 0 && now-h.since >= wait.Microseconds() {
			u.giveUp()
		}
	}
}

// next returns the oldest fetch if all of its rows are decided.
func (u *updatePairs) next() (fetched, bool) {
	if !u.holds() {
		return fetched{}, false
	}
	h := u.held[0]
	rows, size := u.rows-int(h.records()), u.bytes-h.Bytes
	if h.open > 0 {
		if rows < maxLookaheadRows && size < maxLookaheadBytes {
			return fetched{}, false
		}
		u.giveUp()
	}
	if u.upserts && h.Batch != nil && bytes.IndexByte(h.Batch.Kinds, batch.UpdateBefore) >= 0 {
		h.omitUpdatesBefore()
	}
	u.held[0] = nil
	u.held, u.rows, u.bytes = u.held[1:], rows, size
	return h.fetched, true
}

// omitUpdatesBefore removes the update-before rows of an upsert stream, in which they would delete the old version.
func (h *heldFetch) omitUpdatesBefore() {
	b := h.Batch
	kept := make([]int32, 0, b.Len())
	for i := range b.Len() {
		if row := b.Row(i); b.Kinds[row] != batch.UpdateBefore {
			kept = append(kept, int32(row))
		}
	}
	h.omitted, h.Batch = b.Len()-len(kept), b.View()
	copy(h.Batch.Select(len(kept)), kept)
}

// holds reports whether any fetch is held. u can be nil.
func (u *updatePairs) holds() bool { return u != nil && len(u.held) > 0 }

// discard releases the held fetches. u can be nil.
func (u *updatePairs) discard() {
	if !u.holds() {
		return
	}
	u.finish()
	for f, ok := u.next(); ok; f, ok = u.next() {
		if f.Batch != nil {
			f.Batch.Release()
		}
	}
}

// expireUpdates stops waiting for update-after rows that have not arrived in time.
func (o *Operator) expireUpdates(now int64) {
	for _, s := range o.splits {
		if !s.updates.holds() {
			continue
		}
		if s.peek() == nil {
			s.updates.expire(now)
		}
		if s.peek() != nil {
			o.ctx.Wake()
		}
	}
}

// PairUpdates applies Config.VersionKey to an input that is read without this operator. read returns the next batch, or nil
// at the end of the input, and so does the returned function.
func PairUpdates(c *Config, rows *schema.Schema, read func() (*batch.Batch, error)) (func() (*batch.Batch, error), error) {
	columns, err := keyColumns(rows, c.VersionKey)
	if c.AwaitUpdates {
		pending := newPendingUpdates(rows, columns, keyOption(c.Options) != "")
		return func() (*batch.Batch, error) { return pending.pull(read) }, err
	}
	u := newUpdatePairs(columns, keyOption(c.Options) != "")
	return func() (*batch.Batch, error) {
		f, _ := u.pull(func() (f fetched, ok bool) {
			f.Batch, f.err = read()
			f.last = f.Batch == nil
			return f, true
		})
		return f.Batch, f.err
	}, err
}
