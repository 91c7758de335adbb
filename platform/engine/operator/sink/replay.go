package sink

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// maxRecentKeys bounds rejectedKeys.recent.
const maxRecentKeys = 1 << 18

// rejectedKeys tracks whether the rejected rows of an upsert sink are still the latest of their keys. A destination can
// reject a row after further rows were written, so the keys of all unpublished rows are kept.
type rejectedKeys struct {
	mu     sync.Mutex // the committer rejects rows too
	list   *deadletter.Watchlist
	tracks bool
	stored int64 // when list was last stored; only the task uses it

	recent []uint64   // key hashes, in the order of the rows
	ends   []keysMark // of the unpublished transactions
	lost   bool       // recent lacks keys of the open transaction
}

// keysMark is the end of a transaction in rejectedKeys.recent.
type keysMark struct {
	transaction uint64
	at          int
	lost        bool
}

var _ deadletter.Replayer = (*Operator)(nil)

func (o *Operator) trackRejectedKeys(restored []connector.Transaction) (err error) {
	var key []string
	if o.keys.tracks = o.newest != nil && o.ctx.DeadLetters != nil; o.keys.tracks {
		key = o.config.Key
		rows, _ := splitLetters(restored)
		for _, t := range rows {
			o.keys.ends = append(o.keys.ends, keysMark{transaction: t.Checkpoint, lost: true})
		}
	}
	o.keys.list, err = deadletter.OpenWatchlist(o.ctx, o.ctx.Inputs[0], key)
	return err
}

// Replay implements deadletter.Replayer.
func (o *Operator) Replay(l *deadletter.Letter) error {
	o.keys.mu.Lock()
	r, err := o.keys.list.Check(l)
	o.keys.mu.Unlock()
	if err != nil {
		return err
	}
	b, err := l.Decode(o.ctx.Inputs[0])
	if err != nil {
		return err
	}
	if r.Kind != batch.Insert {
		b.MakeKinds()[0] = r.Kind
	}
	return o.Process(0, b)
}

// write records the keys that are passed to the writer.
func (k *rejectedKeys) write(newest *batch.LastPerKey) {
	if !k.tracks {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	from := len(k.recent)
	if k.recent = newest.AppendHashes(k.recent); k.list.Watching() {
		for _, hash := range k.recent[from:] {
			k.list.Change(hash)
		}
	}
	if len(k.recent) > maxRecentKeys {
		k.recent, k.lost = k.recent[:from], true
	}
}

// prepare ends a transaction, and forgets those before the oldest unpublished one.
func (k *rejectedKeys) prepare(transaction, oldest uint64) {
	if !k.tracks {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ends, k.lost = append(k.ends, keysMark{transaction, len(k.recent), k.lost}), false
	published := 0
	for ; len(k.ends) > 0 && k.ends[0].transaction < oldest; k.ends = k.ends[1:] {
		published = k.ends[0].at
	}
	k.recent = append(k.recent[:0], k.recent[published:]...)
	for i := range k.ends {
		k.ends[i].at -= published
	}
}

// reject returns the times for the dead letters of some rows, or zeros. newest is the batch that is being written, or nil.
func (k *rejectedKeys) reject(refused *connector.Refused, newest *batch.Batch) []int64 {
	times := make([]int64, len(refused.Rows))
	if !k.tracks {
		return times
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if refused.Unordered { // the rows can have other columns, so their keys are not read
		for i, r := range refused.Rows {
			times[i] = k.list.Add(deadletter.Rejection{Kind: r.Of.Kind(r.Row), Obstacle: deadletter.UnknownOrder})
		}
		return times
	}
	rejections, written := make([]deadletter.Rejection, len(times)), map[uint64]int{}
	for i, r := range refused.Rows {
		hash, ok := k.list.Hash(r.Of, r.Row)
		if rejections[i] = (deadletter.Rejection{Keys: []uint64{hash}, Kind: r.Of.Kind(r.Row)}); !ok {
			rejections[i].Obstacle = deadletter.UnknownKey
		} else if r.Of != newest {
			written[hash] = 0
		}
	}
	lost := len(written) > 0 && k.count(written, refused.NewestIn)
	for i, r := range rejections {
		switch n := written[r.Keys[0]]; {
		case refused.Rows[i].Of == newest:
		case refused.NewestIn != 0 && n > 0:
			r.Keys = nil
		case lost, refused.NewestIn == 0 && n != 1: // the row counts itself
			r.Keys, r.Obstacle = nil, deadletter.UnknownOrder
		}
		times[i] = k.list.Add(r)
	}
	return times
}

// count counts the rows with some keys that follow a transaction, and reports whether any may be missing.
func (k *rejectedKeys) count(keys map[uint64]int, after uint64) (lost bool) {
	from := 0
	for _, end := range k.ends {
		if end.transaction <= after {
			from = end.at
		}
	}
	for _, hash := range k.recent[from:] {
		if _, found := keys[hash]; found {
			keys[hash]++
		}
	}
	return k.lost || slices.ContainsFunc(k.ends, func(end keysMark) bool { return end.lost && end.transaction > after })
}

func (k *rejectedKeys) items() []snapshot.Item {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stored = deadletter.Now()
	return k.list.Items()
}

// RejectionsUntil returns the time up to which the last snapshot describes the dead letters. Other goroutines write them too.
func (o *Operator) RejectionsUntil() int64 { return o.keys.stored }

// oldestUnpublished returns the lowest ID of the transactions that are not published yet, or next.
func (o *Operator) oldestUnpublished(next uint64) uint64 {
	for _, t := range o.spilled {
		next = min(next, t.Checkpoint)
	}
	o.committer.mu.Lock()
	defer o.committer.mu.Unlock()
	for _, e := range o.committer.epochs {
		for _, t := range e.transactions {
			next = min(next, t.Checkpoint)
		}
	}
	return next
}
