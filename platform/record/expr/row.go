package expr

import (
	"encoding/binary"
	"unicode/utf8"
	"unsafe"
)

// view returns bytes as a string without copying. They must not change while it is in use.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asciiPrefix returns the length of a prefix of ASCII characters. It checks eight at a time, so more can follow.
func asciiPrefix(s string) (n int) {
	const highBits = 0x8080808080808080
	b := unsafe.Slice(unsafe.StringData(s), len(s))
	for n+8 <= len(b) && binary.LittleEndian.Uint64(b[n:])&highBits == 0 {
		n += 8
	}
	return n
}

// runes returns the number of characters.
func runes(s string) int {
	ascii := asciiPrefix(s)
	return ascii + utf8.RuneCountInString(s[ascii:])
}

// rowKernel computes one row whose arguments are not NULL.
type rowKernel func(e *Eval, u *unit, i int32, args []*Vector)

// byRow returns the kernel of a function that is slow enough for one call per row. The result is NULL if any argument
// is.
func byRow(f rowKernel) kernel { return byRowUnless(nil, f) }

// byRowUnless is like byRow, but first lets whole compute all rows at once if no argument is NULL. whole reports whether it did.
func byRowUnless(whole func(e *Eval, u *unit, sel []int32, a []*Vector) bool, f rowKernel) kernel {
	return func(e *Eval, u *unit, sel []int32) {
		args := u.values(e, sel)
		u.out.Valid = nil
		for _, a := range args {
			if a.Valid != nil {
				u.out.both(u.out.Valid, a.Valid, e.rows)
			}
		}
		if whole != nil && u.out.Valid == nil && whole(e, u, sel, args) {
			return
		}
		// The bits of unselected rows are undefined, so they are ignored.
		size := u.sizing()
		for _, i := range e.listed(sel) {
			switch {
			case u.out.Null(i):
			case size.counted:
				size.call(f, e, u, i, args)
			default:
				f(e, u, i, args)
			}
		}
	}
}

// values computes all arguments for the same rows.
func (u *unit) values(e *Eval, sel []int32) []*Vector {
	u.vectors = u.vectors[:0]
	for _, a := range u.args {
		u.vectors = append(u.vectors, e.value(a, sel))
	}
	return u.vectors
}

// null sets a row's result to NULL.
func (u *unit) null(e *Eval, i int32) {
	u.out.ownValid(e.rows)
	u.out.setNull(i)
}

// keepText returns the bytes that a kernel appended to e.bytes since start, as a string.
func (e *Eval) keepText(start int) string { return view(e.bytes[start:len(e.bytes):len(e.bytes)]) }

// textOf is a byRow kernel whose result a function appends.
func textOf(f func(dst []byte, u *unit, i int32, a []*Vector) []byte) kernel {
	return byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
		start := len(e.bytes)
		e.bytes = f(e.bytes, u, i, a)
		u.out.Texts[i] = e.keepText(start)
	})
}

// everyRow returns the kernel of a function that also receives NULL arguments.
func everyRow(f rowKernel) kernel {
	return func(e *Eval, u *unit, sel []int32) {
		args := u.values(e, sel)
		u.out.Valid = nil
		size := u.sizing()
		e.each(sel, func(i int32) { size.call(f, e, u, i, args) })
	}
}
