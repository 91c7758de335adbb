package pebble

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// errManyRows reports that a hash may have a collection that stays on disk.
var errManyRows = errors.New("the key has too many rows to load into memory")

// rowsOf finds the rows of a hash in tables, newest first. One is enough if a key has
// no more than one row, and it is of the key that is wanted; else wanted is nil.
func (r *reader) rowsOf(t *tables, miss int, hash uint64, wanted []byte) error {
	first, from, maxBytes := len(r.found), 0, len(r.bytes)+r.pagedBytes
	r.prefix = appendPrefix(r.prefix[:0], hash)
	skipped := 0
	if !t.upper.mayHave(hash) {
		skipped = t.recent - t.unfiltered
	}
	for i := range len(t.levels) - skipped {
		l := &t.levels[i]
		if i >= t.unfiltered {
			l = &t.levels[i+skipped]
		}
		before := len(r.found)
		for j := l.from(hash); j < len(l.files) && l.files[j].first <= hash; j++ {
			if !l.files[j].mayHold(r.prefix) {
				continue
			}
			if err := r.rowsIn(l.files[j], miss, hash, maxBytes); err != nil {
				return err
			}
		}
		if len(r.found) == before {
			continue
		}
		from++
		if wanted != nil && slices.ContainsFunc(r.found[before:], func(f found) bool { return r.isOf(f, wanted) }) {
			break
		}
	}
	r.keepNewest(first, from)
	return nil
}

// rowsIn appends the rows of a hash that a table has.
func (r *reader) rowsIn(t *table, miss int, hash uint64, maxBytes int) error {
	for i := t.blockOf(hash); i < len(t.ends); i++ {
		data, err := r.readBlock(t, i)
		if err != nil {
			return err
		}
		for r.rows.beginAt(data, hash); r.rows.next(); {
			switch at := hashOf(r.rows.key); {
			case at > hash || r.rows.key[0] != tagRow:
				return nil
			case at == hash:
				if r.add(miss, r.rows.key, r.rows.value, r.rows.kind); len(r.bytes) > maxBytes {
					return errManyRows
				}
			}
		}
		if t.ends[i] > hash {
			return nil
		}
	}
	return nil
}

func (r *reader) add(miss int, key, value []byte, kind pebble.InternalKeyKind) {
	f := found{miss: uint32(miss), key: uint32(len(r.bytes))}
	r.bytes = append(r.bytes, key...)
	f.value = uint32(len(r.bytes))
	r.bytes = append(r.bytes, value...)
	f.end = uint32(len(r.bytes))
	f.gone = kind == pebble.InternalKeyKindDelete
	r.found = append(r.found, f)
}

func (r *reader) keyOf(f found) []byte { return r.bytes[f.key:f.value] }

func (r *reader) isOf(f found, key []byte) bool {
	r.row.parse(r.keyOf(f))
	return bytes.Equal(r.row.key, key)
}

// keepNewest keeps the newest of equal rows, unless it is a deletion. Those of one
// level are in order.
func (r *reader) keepNewest(first, levels int) {
	rows := r.found[first:]
	if levels > 1 {
		slices.SortStableFunc(rows, func(x, y found) int { return bytes.Compare(r.keyOf(x), r.keyOf(y)) })
	}
	kept := first
	for i, f := range rows {
		if i > 0 && bytes.Equal(r.keyOf(f), r.keyOf(rows[i-1])) {
			continue
		}
		if !f.gone {
			r.found[kept] = f
			kept++
		}
	}
	r.found = r.found[:kept]
}
