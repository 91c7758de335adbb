package pebble

import (
	"bytes"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/platform/store/state"
)

// group counts the keys, timers and bytes of the hash that is being loaded. It merges the incoming rows with those in the
// LSM, so its memory does not depend on the number of rows.
type group struct {
	hash    uint64
	prefix  []byte // of the hash's rows; empty if no hash is being loaded
	cleared []byte // prefix of the rows that the last deletion of a whole state removes
	keys    []groupKey
	at      row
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

// count updates the sizes for an incoming entry, whose row is l.row.
func (l *loader) count(e *state.Entry, rank int) error {
	g := &l.group
	if len(g.prefix) == 0 || g.hash != e.Hash {
		if err := l.endGroup(); err != nil {
			return err
		}
		g.hash, g.prefix, g.cleared = e.Hash, appendPrefix(g.prefix, e.Hash), g.cleared[:0]
		if l.iter.Valid() && bytes.Compare(l.iter.Key(), g.prefix) < 0 {
			l.iter.SeekGE(g.prefix)
		}
	}
	if err := l.countStored(l.row); err != nil {
		return err
	}
	if l.b.isClear(e, rank) {
		g.cleared = append(g.cleared[:0], l.row[:len(l.row)-1]...)
	} else if !e.Tombstone {
		l.countRow(afterLoad, rank, e.Key, e.Sub, e.Value)
	}
	return nil
}

// countStored counts the hash's rows in the LSM up to a row that replaces its namesake, or all of them for nil.
func (l *loader) countStored(upTo []byte) error {
	g := &l.group
	for ; l.iter.Valid() && bytes.HasPrefix(l.iter.Key(), g.prefix); l.iter.Next() {
		stored := l.iter.Key()
		if upTo != nil && bytes.Compare(stored, upTo) > 0 {
			break
		}
		g.at.parse(stored)
		data, _ := l.b.value(g.at.rank, l.iter.Value())
		l.countRow(beforeLoad, g.at.rank, g.at.key, g.at.sub, data)
		if !bytes.Equal(stored, upTo) && (len(g.cleared) == 0 || !bytes.HasPrefix(stored, g.cleared)) {
			l.countRow(afterLoad, g.at.rank, g.at.key, g.at.sub, data)
		}
	}
	return l.iter.Error()
}

// countRow subtracts a row that exists before the load, or adds one that exists after it.
func (l *loader) countRow(when, rank int, key, sub, data []byte) {
	k, sign := l.group.keyOf(key), 2*when-1
	k.present[when] = true
	if l.b.states[rank].form != 0 {
		l.b.cold.bytes += int64(sign * (len(sub) + len(data)))
		return
	}
	l.b.cold.timers += sign
	t, err := state.ParseTimerSub(sub)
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
func (l *loader) endGroup() error {
	g, b := &l.group, l.b
	if len(g.prefix) == 0 {
		return nil
	}
	err := l.countStored(nil)
	for i := range g.keys {
		k := &g.keys[i]
		for when, index := range [2]func(*pebble.DB, coldTimer){beforeLoad: b.timers.remove, afterLoad: b.timers.add} {
			if sign := 2*when - 1; k.present[when] {
				b.cold.keys += sign
				b.cold.bytes += int64(sign * len(k.key))
			}
			for _, t := range k.first[when] {
				if t.Kind != 0 {
					index(b.db, coldTimer{t.Kind, t.Time, g.hash, t.Name, string(k.key)})
				}
			}
		}
	}
	g.prefix, g.keys = g.prefix[:0], g.keys[:0]
	return err
}
