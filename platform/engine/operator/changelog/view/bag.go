package view

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// errBag reports bytes that are not a valid bag.
var errBag = errors.New("the stored rows of the view are corrupt")

// A bag stores the rows that share a key, with their counts. It nearly always has one row:
//
//	| count, a varint | length, a uvarint | the columns that are not in the key | …
//
// A negative count belongs to a row whose retraction arrived before its insert.

// appendBag writes a bag with the count of one row changed.
func appendBag(dst, bag, row []byte, change int64) ([]byte, error) {
	for len(bag) > 0 {
		count, held, rest, err := cutBag(bag)
		if err != nil {
			return nil, err
		}
		bag = rest
		if bytes.Equal(held, row) {
			count, change = count+change, 0
		}
		if count != 0 {
			dst = appendCount(dst, held, count)
		}
	}
	if change != 0 {
		dst = appendCount(dst, row, change)
	}
	return dst, nil
}

// inBag reports whether a bag contains a row.
func inBag(bag, row []byte) bool {
	for len(bag) > 0 {
		count, held, rest, err := cutBag(bag)
		if err != nil || bytes.Equal(held, row) {
			return err != nil || count > 0 // appendBag reports the error
		}
		bag = rest
	}
	return false
}

func appendCount(dst, row []byte, count int64) []byte {
	return append(binary.AppendUvarint(binary.AppendVarint(dst, count), uint64(len(row))), row...)
}

// cutBag splits off the first row of a bag.
func cutBag(bag []byte) (count int64, row, rest []byte, err error) {
	count, n := binary.Varint(bag)
	if n <= 0 {
		return 0, nil, nil, errBag
	}
	length, m := binary.Uvarint(bag[n:])
	if m <= 0 || length > uint64(len(bag)-n-m) {
		return 0, nil, nil, errBag
	}
	rest = bag[n+m:]
	return count, rest[:length], rest[length:], nil
}
