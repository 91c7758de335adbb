package protobuf

import "google.golang.org/protobuf/encoding/protowire"

// tidy returns a message in which each singular field occurs once. A scalar keeps its last value, a oneof keeps its
// last member, and embedded messages are merged.
func (m *message) tidy(src []byte) []byte {
	last := map[protowire.Number]int{} // the offset of the last occurrence of each field
	oneofs := map[uint64]protowire.Number{}
	each := func(visit func(number protowire.Number, n *node, at, value, end int)) {
		for at := 0; at < len(src); {
			number, wire, size := protowire.ConsumeTag(src[at:])
			if size < 0 || number > protowire.MaxValidNumber {
				return
			}
			value := protowire.ConsumeFieldValue(number, wire, src[at+size:])
			if value < 0 {
				return
			}
			n := m.find(number)
			if n != nil && n.wire != wire && n.do != repeated {
				n = nil // a field with another wire type is unknown
			}
			visit(number, n, at, at+size, at+size+value)
			at += size + value
		}
	}
	whole := 0
	each(func(number protowire.Number, n *node, at, _, end int) {
		whole = end
		if n == nil {
			return
		}
		if last[number] = at; n.oneof != 0 {
			oneofs[n.oneof] = number
		}
	})
	var out []byte
	broken := false
	merged := map[protowire.Number][]byte{}
	each(func(number protowire.Number, n *node, at, value, end int) {
		switch {
		case n == nil:
		case n.oneof != 0 && oneofs[n.oneof] != number:
			delete(merged, oneofs[n.oneof]) // setting a member of a oneof clears the others
		case n.do == repeated || n.do == mapping:
			out = append(out, src[at:end]...)
		case n.do == inner || n.do == instant || n.do == wrapped || n.do == converted:
			part, _ := protowire.ConsumeBytes(src[value:end]) // each has validated the field
			if merged[number] = append(merged[number], part...); !wellFormed(part) {
				broken = true // concatenation could hide the truncation
			}
			if last[number] == at {
				out = protowire.AppendBytes(append(out, src[at:value]...), merged[number])
			}
		case last[number] == at:
			out = append(out, src[at:end]...)
		}
	})
	if broken {
		return []byte{0} // an invalid tag
	}
	return append(out, src[whole:]...) // the decoder reports an invalid remainder
}

// wellFormed reports whether a message consists of whole fields.
func wellFormed(src []byte) bool {
	for len(src) > 0 {
		number, _, size := protowire.ConsumeField(src)
		if size < 0 || number > protowire.MaxValidNumber {
			return false
		}
		src = src[size:]
	}
	return true
}
