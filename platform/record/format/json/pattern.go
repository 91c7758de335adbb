package json

import "github.com/weirstream/weir/abi/schema"

const (
	// patternBytes is the longest name of a pattern, and how far matchPatterns reads around a record.
	patternBytes = 32
	// maxPatternRecord is the size of the largest record that is copied in order to match patterns.
	maxPatternRecord = 8 << 10
)

// pattern describes a member that has the name of its predecessor in the previous object and a simple value: a plain ASCII
// string or up to 16 digits. A comma or a brace must follow. One space can precede the name, and one the value. The zero
// pattern matches nothing.
type pattern struct {
	name              [patternBytes]byte // from the opening quote to the colon
	length, mask      uint32             // mask has one bit per byte of the name
	strings, integers bool
	node              *node // nil if the value is skipped

	// The last match.
	value int64 // an integer, or the offset of a string's content
	end   int   // the offset of the comma or brace
}

func (o *object) newPattern(m member) pattern {
	if len(m.text) > patternBytes {
		return pattern{}
	}
	p := pattern{length: uint32(len(m.text)), mask: 1<<len(m.text) - 1, strings: true, integers: true}
	copy(p.name[:], m.text)
	if m.field >= 0 {
		p.node = &o.fields[m.field]
		p.strings, p.integers = p.node.typ.Kind == schema.Utf8, p.node.integer
	}
	return p
}

// pad copies a record between zeros, which end every match. It disables patterns for a large record.
func (d *Decoder) pad(record []byte) {
	size := len(record) + 2*patternBytes
	if d.matching = hasPatterns && len(record) <= maxPatternRecord; !d.matching {
		return
	}
	if len(d.padded) < size {
		d.padded = make([]byte, 2*size)
	}
	copy(d.padded[patternBytes:], record)
	*(*[patternBytes]byte)(d.padded[size-patternBytes:]) = [patternBytes]byte{}
}

// simpleMembers reads members while they match their patterns. It leaves all others, and all errors, to its caller. base is
// the length of a column that has no value yet. It returns the numbers of members and of columns that it has read.
func (d *Decoder) simpleMembers(patterns []pattern, base int) (members, columns int) {
	patterns = patterns[:matchPatterns(&d.padded[patternBytes], d.pos, patterns)]
	for i := range patterns {
		p := &patterns[i]
		if n := p.node; n != nil {
			switch {
			case n.col.Len() != base:
				return i, columns
			case p.strings:
				n.col.AppendBytes(d.src[p.value : p.end-1])
			case n.typ.Kind == schema.Int64:
				n.col.AppendInt64(p.value)
			case !n.col.AppendInt(p.value):
				return i, columns
			}
			columns++
		}
		d.pos = p.end + 1
	}
	return len(patterns), columns
}
