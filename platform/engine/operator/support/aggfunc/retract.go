package aggfunc

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// A list with retractions indexes its values from number firstIndexed on, so that a retraction does not scan a long
// list. State written by earlier releases has no index, so values that are not indexed are still found by scanning.
//
//	map: | 0xff | number of the call 1 | hash of the value 8 | number 8, big-endian | -> | 0 |
const (
	firstIndexed = 32
	ofIndex      = 0xff
)

func (l *list) valueKey(number uint64) []byte {
	l.key = binary.BigEndian.AppendUint64(append(l.key[:0], l.id), number)
	return l.key
}

func (l *list) indexPrefix(value []byte) []byte {
	l.key = binary.BigEndian.AppendUint64(append(l.key[:0], ofIndex, l.id), xxhash.Sum64(value))
	return l.key
}

func (l *list) indexKey(value []byte, number uint64) []byte {
	l.key = binary.BigEndian.AppendUint64(l.indexPrefix(value), number)
	return l.key
}

func numberOf(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// retract removes the first value that equals l.bytes.
func (l *list) retract(acc []byte, s GroupMaps, g uint32) {
	number, found, indexed := l.scan(s, g, true)
	if indexed {
		if number, found = l.lookUp(s, g); !found {
			number, found, _ = l.scan(s, g, false)
		}
	}
	if !found {
		return
	}
	s.Delete(g, l.valueKey(number))
	if number >= firstIndexed {
		s.Delete(g, l.indexKey(l.bytes, number))
	}
	if int64(number)+1 != load(acc) {
		return
	}
	for ; number > 0; number-- { // reuse the numbers after the last value, so that LAST_VALUE finds it directly
		if _, ok := s.Get(g, l.valueKey(number-1)); ok {
			break
		}
	}
	store(acc, int64(number))
}

// scan finds the first value that equals l.bytes. With stopAtIndex, it stops where the indexed values begin.
func (l *list) scan(s GroupMaps, g uint32, stopAtIndex bool) (number uint64, found, indexed bool) {
	s.Each(g, []byte{l.id}, func(k, v []byte) bool {
		number, found = numberOf(k), bytes.Equal(v, l.bytes)
		if !found && stopAtIndex && number >= firstIndexed {
			_, indexed = s.Get(g, l.indexKey(v, number))
		}
		return !found && !indexed
	})
	return number, found, indexed
}

// lookUp finds the first indexed value with the hash of l.bytes, if it is equal.
func (l *list) lookUp(s GroupMaps, g uint32) (number uint64, found bool) {
	s.Each(g, l.indexPrefix(l.bytes), func(k, _ []byte) bool {
		number, found = numberOf(k), true
		return false
	})
	value, stored := s.Get(g, l.valueKey(number))
	return number, found && stored && bytes.Equal(value, l.bytes)
}

// last returns the last value, unless that requires a scan. With a TTL, the scan also renews the earlier values.
func (l *list) last(acc []byte, s GroupMaps, g uint32) ([]byte, bool) {
	if _, renews := s.(*Renewing); renews || load(acc) == 0 {
		return nil, false
	}
	return s.Get(g, l.valueKey(uint64(load(acc))-1))
}
