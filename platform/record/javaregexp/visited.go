package javaregexp

import "slices"

// Limits of a search in linear time.
const (
	maxVisitedBits = 1 << 28 // 32 MiB
	maxUndoEntries = 1 << 22 // 96 MiB
)

// visitedSet has a bit for each instruction at each position of the string. An alternative that has failed at a position
// fails there again, so skipping it makes the search linear in the length of the string.
type visitedSet []uint64

// newVisited returns a set for searching n bytes. It returns nil if the set would be too large, or if the expression has
// back references, lookaround or atomic groups, whose outcome depends on more than the position.
func (re *Regexp) newVisited(n int) visitedSet {
	if n >= maxVisitedBits/len(re.program) || slices.ContainsFunc(re.program, func(in instruction) bool { return in.op == opBack || in.op == opInner }) {
		return nil
	}
	return make(visitedSet, (n+1)*len(re.program)/64+1)
}

// visit marks an instruction at a position, and reports whether it was unmarked.
func (m *matcher) visit(pc, at int) bool {
	if len(m.undo) > maxUndoEntries {
		m.steps = 0
	}
	i := (at-m.begin)*len(m.re.program) + pc
	word, bit := &m.visited[i/64], uint64(1)<<(i%64)
	first := *word&bit == 0
	*word |= bit
	return first
}
