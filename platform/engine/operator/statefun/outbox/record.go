package outbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/functions"
)

// ErrDamaged says that a delayed message cannot be read.
var ErrDamaged = errors.New("a delayed message is corrupt")

// delayed is what is to be sent. Most are short, from an address to itself, and wait
// by the million. So what the key of the state says already is left out:
//
//	0  u8  0
//	1  u8  flags
//	2  u8  place of the type name in knownTypenames; 0: it is spelled
//	3  ...  type, id, caller's type, caller's id, type name, token, each with its
//	        length before it, as far as the flags do not say them; then the value
//
// An older form has all of them in that order from its first byte on, which is not 0,
// then 1 and the value, or 0 alone.
type delayed struct {
	Type, ID, Typename, Value, Token []byte
	CallerType, CallerID             []byte
}

const delayedHead = 3

const (
	flagOwnType   = 1 << iota // the type is the sender's
	flagOwnID                 // likewise
	flagOwnCaller             // the caller is the sender
	flagToken                 // it has a token
	flagValue                 // it has a value
	knownFlags    = 1<<iota - 1
)

// knownTypenames are part of the format: new ones go to the end.
var knownTypenames = [][]byte{
	nil, []byte(functions.BytesTypename), []byte(functions.JSONTypename),
	[]byte("io.statefun.types/bool"), []byte("io.statefun.types/int"), []byte("io.statefun.types/long"),
	[]byte("io.statefun.types/float"), []byte("io.statefun.types/double"), []byte("io.statefun.types/string"),
}

// sender is the address whose state it is, as views of its key.
type sender struct{ Type, ID []byte }

// senderOf reads a key of functions.Keyer without copying. No type has a byte 0, so
// none stands in another form than its own.
func senderOf(key []byte) sender {
	const mark, end = 1, "\x00\x01\x02" // a text begins; it ends, and another begins
	if at := bytes.IndexByte(key, 0); at > 0 && bytes.HasPrefix(key[at:], []byte(end)) {
		return sender{Type: key[mark:at], ID: key[at+len(end):]}
	}
	return sender{}
}

func (d *delayed) append(dst []byte, from sender) []byte {
	var flags byte
	set := func(flag byte, holds bool) bool {
		if holds {
			flags |= flag
		}
		return holds
	}
	known := max(0, slices.IndexFunc(knownTypenames, func(name []byte) bool { return name != nil && bytes.Equal(name, d.Typename) }))
	dst = append(dst, 0, 0, byte(known))
	at := len(dst) - delayedHead + 1
	text := func(b []byte) {
		dst = binary.AppendUvarint(dst, uint64(len(b)))
		dst = append(dst, b...)
	}
	if !set(flagOwnType, bytes.Equal(d.Type, from.Type)) {
		text(d.Type)
	}
	if !set(flagOwnID, bytes.Equal(d.ID, from.ID)) {
		text(d.ID)
	}
	if !set(flagOwnCaller, bytes.Equal(d.CallerType, from.Type) && bytes.Equal(d.CallerID, from.ID)) {
		text(d.CallerType)
		text(d.CallerID)
	}
	if known == 0 {
		text(d.Typename)
	}
	if set(flagToken, len(d.Token) > 0) {
		text(d.Token)
	}
	set(flagValue, d.Value != nil)
	dst[at] = flags
	return append(dst, d.Value...)
}

// read gives views of b and of the sender.
func (d *delayed) read(b []byte, from sender) error {
	if len(b) > 0 && b[0] != 0 {
		return d.readOlder(b)
	}
	if len(b) < delayedHead || b[1] > knownFlags || int(b[2]) >= len(knownTypenames) {
		return ErrDamaged
	}
	flags, known, rest := b[1], b[2], b[delayedHead:]
	*d = delayed{Type: from.Type, ID: from.ID, CallerType: from.Type, CallerID: from.ID, Typename: knownTypenames[known]}
	ok := true
	text := func(to *[]byte, spelled bool) {
		if spelled && ok {
			*to, rest, ok = cut(rest)
		}
	}
	text(&d.Type, flags&flagOwnType == 0)
	text(&d.ID, flags&flagOwnID == 0)
	text(&d.CallerType, flags&flagOwnCaller == 0)
	text(&d.CallerID, flags&flagOwnCaller == 0)
	text(&d.Typename, known == 0)
	text(&d.Token, flags&flagToken != 0)
	switch {
	case !ok || flags&flagValue == 0 && len(rest) > 0:
		return ErrDamaged
	case flags&flagValue != 0:
		d.Value = rest
	}
	return nil
}

func (d *delayed) readOlder(b []byte) error {
	*d = delayed{}
	ok := true
	for _, f := range [...]*[]byte{&d.Type, &d.ID, &d.CallerType, &d.CallerID, &d.Typename, &d.Token} {
		if *f, b, ok = cut(b); !ok {
			return ErrDamaged
		}
	}
	if len(b) == 0 || b[0] > 1 || b[0] == 0 && len(b) > 1 {
		return ErrDamaged
	}
	if b[0] == 1 {
		d.Value = b[1:]
	}
	return nil
}

// cut takes a text with its length before it.
func cut(b []byte) (text, rest []byte, ok bool) {
	n, used := binary.Uvarint(b)
	if used <= 0 || n > uint64(len(b)-used) {
		return nil, nil, false
	}
	return b[used : used+int(n)], b[used+int(n):], true
}
