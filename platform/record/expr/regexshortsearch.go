package expr

import (
	"regexp/syntax"
	"unicode/utf8"
)

// maxShortSteps is the number of instructions after which a shortSearch leaves a string to package regexp.
const maxShortSteps = 256

// shortSearch runs the program of a regular expression by plain backtracking. For a short match near a known position,
// that is several times faster than package regexp, which records each visited state to guarantee linear time.
type shortSearch struct {
	program *syntax.Prog
	ascii   [][2]uint64 // by instruction: a bit for each ASCII character that it accepts
	groups  int
	stack   []backtrackPoint
}

// backtrackPoint is an alternative that remains to be tried, or the earlier value of a capture.
type backtrackPoint struct {
	pc      uint32
	capture bool
	at      int
}

func newShortSearch(tree *syntax.Regexp) (*shortSearch, error) {
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, err
	}
	m := &shortSearch{program: program, groups: tree.MaxCap(), ascii: make([][2]uint64, len(program.Inst))}
	for pc := range program.Inst {
		for c := range rune(utf8.RuneSelf) {
			m.ascii[pc][c>>6] |= uint64(truth(program.Inst[pc].MatchRune(c))) << (c & 63)
		}
	}
	return m, nil
}

// find returns the first match that starts at or after from, as FindStringSubmatchIndex does. It returns nil if there is
// none within maxShortSteps.
func (m *shortSearch) find(s string, from int) []int {
	found := make([]int, 2*m.groups+2)
	repeat(found, -1)
	m.stack = m.stack[:0]
	pc, at := uint32(m.program.Start), from
	for range maxShortSteps {
		inst, ok := &m.program.Inst[pc], true
		switch inst.Op {
		case syntax.InstMatch:
			found[0], found[1] = from, at
			return found
		case syntax.InstAlt, syntax.InstAltMatch:
			m.stack = append(m.stack, backtrackPoint{pc: inst.Arg, at: at})
		case syntax.InstCapture:
			m.stack = append(m.stack, backtrackPoint{inst.Arg, true, found[inst.Arg]})
			found[inst.Arg] = at
		case syntax.InstEmptyWidth:
			ok = inst.MatchEmptyWidth(byteOrEnd(s, at-1), byteOrEnd(s, at)) // assertions distinguish only ASCII characters
		case syntax.InstNop:
		default: // InstFail accepts no character
			if at < len(s) && s[at] < utf8.RuneSelf {
				ok, at = m.ascii[pc][s[at]>>6]>>(s[at]&63)&1 != 0, at+1
			} else {
				r, size := utf8.DecodeRuneInString(s[at:])
				ok, at = size > 0 && inst.MatchRune(r), at+size
			}
		}
		if pc = inst.Out; ok {
			continue
		}
		if pc, at, ok = m.backtrack(found); !ok {
			_, size := utf8.DecodeRuneInString(s[from:])
			if size == 0 {
				break
			}
			from += size
			pc, at = uint32(m.program.Start), from
		}
	}
	return nil
}

// backtrack returns the latest alternative, and restores its captures.
func (m *shortSearch) backtrack(found []int) (pc uint32, at int, ok bool) {
	for n := len(m.stack) - 1; n >= 0; n-- {
		point := m.stack[n]
		if m.stack = m.stack[:n]; !point.capture {
			return point.pc, point.at, true
		}
		found[point.pc] = point.at
	}
	return 0, 0, false
}

func byteOrEnd(s string, at int) rune {
	if at < 0 || at >= len(s) {
		return -1
	}
	return rune(s[at])
}
