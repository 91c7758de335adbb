package kinesis

import (
	"bytes"
	"crypto/md5"

	"google.golang.org/protobuf/encoding/protowire"
)

// The Kinesis Producer Library aggregates records into one: these four bytes, a Protobuf message, and the message's MD5 digest.
var aggregated = []byte{0xf3, 0x89, 0x9a, 0xc2}

// part is a user record.
type part struct {
	key  string
	data []byte
}

// parts deaggregates a record. A record that is not aggregated is its own only part.
func (r *record) parts() []part {
	whole := []part{{r.PartitionKey, r.Data}}
	body, ok := bytes.CutPrefix(r.Data, aggregated)
	if !ok || len(body) <= md5.Size {
		return whole
	}
	body, sum := body[:len(body)-md5.Size], body[len(body)-md5.Size:]
	if md5.Sum(body) != [md5.Size]byte(sum) {
		return whole
	}
	var keys []string
	var all []part
	var at []uint64
	ok = each(body, func(n protowire.Number, b []byte, _ uint64) bool {
		switch n {
		case 1: // the table of partition keys
			keys = append(keys, string(b))
		case 3:
			var p part
			var key uint64
			if !each(b, func(n protowire.Number, b []byte, v uint64) bool {
				switch n {
				case 1:
					key = v
				case 3:
					p.data = b
				}
				return true
			}) {
				return false
			}
			if p.data == nil {
				p.data = []byte{}
			}
			all, at = append(all, p), append(at, key)
		}
		return true
	})
	if !ok || len(all) == 0 {
		return whole
	}
	for i := range all {
		if at[i] >= uint64(len(keys)) {
			return whole
		}
		all[i].key = keys[at[i]]
	}
	return all
}

// each visits the fields of a Protobuf message, each of which is a byte string or a number.
func each(b []byte, visit func(n protowire.Number, b []byte, v uint64) bool) bool {
	for len(b) > 0 {
		n, kind, used := protowire.ConsumeTag(b)
		if used < 0 {
			return false
		}
		b = b[used:]
		var text []byte
		var number uint64
		switch kind {
		case protowire.BytesType:
			text, used = protowire.ConsumeBytes(b)
		case protowire.VarintType:
			number, used = protowire.ConsumeVarint(b)
		default:
			used = protowire.ConsumeFieldValue(n, kind, b)
		}
		if used < 0 || !visit(n, text, number) {
			return false
		}
		b = b[used:]
	}
	return true
}
