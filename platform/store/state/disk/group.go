package disk

import (
	"bytes"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// group counts the keys, timers and bytes of the hash that is being loaded. It merges the incoming rows with those in the
// LSM, so its memory does not depend on the number of rows.
type group struct {
	hash    uint64
	cleared snapshot.Position // the last deletion of a whole state
	keys    []groupKey
}

// The indexes of a groupKey's fields.
const (
	beforeLoad = iota
	afterLoad
)

type groupKey struct {
	key     []byte
	present [2]bool
	first   [2][2]state.Timer // the earliest timer of each kind; its Kind is 0 if there is none
}

// count updates the sizes for an incoming entry.
func (l *loader) count(e *state.Entry) {
	g := &l.group
	if g.hash != e.Hash {
		l.endGroup()
		if g.hash = e.Hash; l.stored != nil && l.stored.Hash < e.Hash {
			l.stored = l.iter.SeekGE(&state.Entry{Hash: e.Hash}, math.MaxUint64)
		}
	}
	l.countStored(e)
	if !e.Tombstone {
		l.countEntry(afterLoad, e)
	} else if e.Sub == nil {
		g.cleared.Set(e)
	}
}

// countStored counts the hash's stored entries up to and including a position, or all of them for nil.
func (l *loader) countStored(upTo *state.Entry) {
	for g := &l.group; l.stored != nil && l.stored.Hash == g.hash; l.stored = l.iter.Next() {
		order := -1
		if upTo != nil {
			order = snapshot.Compare(l.stored, upTo)
		}
		if order > 0 {
			return
		}
		l.countEntry(beforeLoad, l.stored)
		if order < 0 && !snapshot.SameCollection(l.stored, &g.cleared.Entry) {
			l.countEntry(afterLoad, l.stored)
		}
	}
}

// countEntry subtracts an entry from the sizes for beforeLoad, and adds it for afterLoad.
func (l *loader) countEntry(when int, e *state.Entry) {
	k := l.group.keyOf(e.Key)
	k.present[when] = true
	if l.b.cold.add(e, 2*when-1); e.State != state.TimerState {
		return
	}
	t, err := state.ParseTimerSub(e.Sub)
	l.b.check(err)
	if first := &k.first[when][t.Kind-state.EventTime]; first.Kind == 0 { // timers arrive in order
		*first = t
	}
}

func (g *group) keyOf(key []byte) *groupKey {
	i := slices.IndexFunc(g.keys, func(k groupKey) bool { return bytes.Equal(k.key, key) })
	if i < 0 {
		i = len(g.keys)
		g.keys = slices.Grow(g.keys, 1)[:i+1]
		g.keys[i] = groupKey{key: append(g.keys[i].key[:0], key...)}
	}
	return &g.keys[i]
}

// endGroup counts the keys of the hash, and indexes their earliest timers.
func (l *loader) endGroup() {
	g, b := &l.group, l.b
	l.countStored(nil)
	for i := range g.keys {
		k := &g.keys[i]
		for when, index := range [2]func(*timerIndex, coldTimer){beforeLoad: (*timerIndex).remove, afterLoad: (*timerIndex).add} {
			if sign := 2*when - 1; k.present[when] {
				b.cold.keys += sign
				b.cold.bytes += int64(sign * len(k.key))
			}
			for _, t := range k.first[when] {
				if t.Kind != 0 {
					index(b.timersOf(t.Kind), coldTimer{t.Time, g.hash, t.Name, string(k.key)})
				}
			}
		}
	}
	g.keys = g.keys[:0]
}
