package deadletter

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/snapshot"
)

const (
	watchlistItem = "rejected_keys"
	// MaxWatched bounds a Watchlist, which each checkpoint stores in full.
	MaxWatched = 4096
)

// Obstacle is a reason against a replay that is known only at the time of the rejection. The values are stored.
type Obstacle uint8

// The obstacles.
const (
	IncompleteRecord Obstacle = 1 + iota
	UnknownKey
	UnknownOrder
	partlySuperseded
)

var obstacles = map[Obstacle]UndeliverableError{
	IncompleteRecord: "the dead letter does not contain everything that is required to decode the record",
	UnknownKey:       "the record's key was invalid, so a later change of that key cannot be ruled out",
	UnknownOrder:     "a later change of the key cannot be ruled out, because the sink had written further rows when the rejection arrived",
	partlySuperseded: "the record changes several keys, and later records have superseded only some of them",
}

// Rejection is an entry of a Watchlist.
type Rejection struct {
	Time     int64      `json:"t"`
	Keys     []uint64   `json:"k,omitempty"` // the hashes of the keys that have not changed since
	Kind     batch.Kind `json:"c,omitempty"`
	Obstacle Obstacle   `json:"o,omitempty"`
	// Headers are those that decoding the record requires, because a dead letter stores none.
	Headers map[string][]byte `json:"h,omitempty"`
}

type storedWatchlist struct {
	Layout string       `json:"layout"` // the parallelism and the key, which determine the changes that a task receives
	Since  int64        `json:"since"`  // nothing is known about earlier dead letters
	Open   []*Rejection `json:"open"`   // by time
}

// Watchlist contains the dead letters of a task that are the latest changes of their keys, or have an obstacle or headers.
// It is not safe for concurrent use.
type Watchlist struct {
	stored  storedWatchlist
	task    string
	key     []string
	byKey   map[uint64]*Rejection
	used    bool   // checkpoints contain the list
	encoded []byte // of stored; nil after a change
	scratch []byte
}

// OpenWatchlist restores the list of a task. The key names some of the columns, and is empty for append-only rows.
func OpenWatchlist(ctx *operator.Context, columns *schema.Schema, key []string) (*Watchlist, error) {
	w := &Watchlist{task: strconv.Itoa(ctx.Task), key: key, byKey: map[uint64]*Rejection{}}
	w.stored.Layout = strconv.Itoa(ctx.Parallelism)
	for _, name := range key {
		w.stored.Layout += fmt.Sprintf(",%s:%s", name, columns.Fields[columns.Index(name)].Type)
		w.stored.Since = Now()
	}
	for _, item := range ctx.Restored {
		if item.Kind != watchlistItem {
			continue
		}
		var stored storedWatchlist
		switch err := json.Unmarshal(slices.Concat(item.Data...), &stored); {
		case err != nil:
			return nil, fmt.Errorf("restore the keys of dead letters: %w", err)
		case stored.Layout != w.stored.Layout:
			w.stored.Since, w.used = Now(), true
		case item.Key == w.task:
			w.stored, w.used = stored, true
		}
	}
	for _, r := range w.stored.Open {
		for _, hash := range r.Keys {
			w.byKey[hash] = r
		}
	}
	return w, nil
}

// Hash returns the hash of a row's key, as batch.Keyer computes it. It returns false if the batch lacks a key column.
func (w *Watchlist) Hash(b *batch.Batch, row int) (uint64, bool) {
	w.scratch = w.scratch[:0]
	for i, name := range w.key {
		at := b.Schema.Index(name)
		if at < 0 {
			return 0, false
		}
		place := key.Inner
		if i == len(w.key)-1 {
			place = key.Last
		}
		w.scratch = key.AppendColumn(w.scratch, &b.Columns[at], row, place)
	}
	return key.Hash(w.scratch), true
}

// Watching reports whether a change can supersede any dead letter.
func (w *Watchlist) Watching() bool { return len(w.byKey) > 0 }

// Add returns the time that the dead letter of r must have. Without keys, headers and an obstacle, r is already superseded.
func (w *Watchlist) Add(r Rejection) int64 {
	r.Time, w.used, w.encoded = Now(), true, nil
	for _, hash := range r.Keys {
		w.Change(hash)
		w.byKey[hash] = &r
	}
	if len(r.Keys) > 0 || r.Obstacle != 0 || r.Headers != nil {
		w.stored.Open = append(w.stored.Open, &r)
	}
	if oldest := w.stored.Open; len(oldest) > MaxWatched {
		for _, hash := range oldest[0].Keys {
			delete(w.byKey, hash)
		}
		w.stored.Since, w.stored.Open = oldest[0].Time+1, oldest[1:]
	}
	return r.Time
}

// Change records a change of the key with a hash.
func (w *Watchlist) Change(hash uint64) {
	r := w.byKey[hash]
	if r == nil {
		return
	}
	delete(w.byKey, hash)
	r.Keys, r.Obstacle, w.encoded = slices.DeleteFunc(r.Keys, func(h uint64) bool { return h == hash }), partlySuperseded, nil
	if len(r.Keys) == 0 {
		w.stored.Open = slices.DeleteFunc(w.stored.Open, func(o *Rejection) bool { return o == r })
	}
}

// ChangeAll records a change of all keys.
func (w *Watchlist) ChangeAll() {
	for hash := range w.byKey {
		w.Change(hash)
	}
}

// Check returns the entry of a dead letter, or an error as for Replayer. Append-only rows have a zero entry.
func (w *Watchlist) Check(l *Letter) (Rejection, error) {
	at := slices.IndexFunc(w.stored.Open, func(r *Rejection) bool { return r.Time == l.Time })
	switch {
	case l.Keyed && len(w.key) == 0:
		return Rejection{}, UndeliverableError("a later change of the row cannot be ruled out, because the changes are not upserts by a primary key")
	case at >= 0 && w.stored.Open[at].Obstacle != 0:
		return Rejection{}, obstacles[w.stored.Open[at].Obstacle]
	case at >= 0:
		return *w.stored.Open[at], nil
	case l.Time < w.stored.Since:
		return Rejection{}, UndeliverableError(fmt.Sprintf("the task no longer tracks the record, because the key or the parallelism has changed, or %d later dead letters are open", MaxWatched))
	case len(w.key) > 0:
		return Rejection{}, ErrSuperseded
	}
	return Rejection{}, nil
}

// Items returns the list's part of a snapshot.
func (w *Watchlist) Items() []snapshot.Item {
	if !w.used {
		return nil
	}
	if w.encoded == nil {
		w.encoded, _ = json.Marshal(w.stored) // plain data
	}
	return []snapshot.Item{{Kind: watchlistItem, Key: w.task, Data: [][]byte{w.encoded}}}
}
