package expr

import (
	"strconv"
	"strings"
)

// A node can be an argument of several calls, so the tree that an expression denotes can be exponentially larger than its
// memory. The types in this file visit each node once.

// Size describes the tree that an expression denotes.
type Size struct {
	Nodes int
	// ConstantBytes is the size of its strings and collections.
	ConstantBytes int
	Impure        bool // it contains a non-deterministic call
}

// maxSize keeps sizes from overflowing.
const maxSize = 1 << 30

// Sizes measures expressions, and caches the result for each call. The zero value is ready to use.
type Sizes struct{ known map[*Node]Size }

// Of returns the size of an expression.
func (s *Sizes) Of(n *Node) Size {
	switch n.Op {
	case OpColumn:
		return Size{Nodes: 1}
	case OpConstant:
		return Size{Nodes: 1, ConstantBytes: storedBytes(n.Value)}
	}
	size, ok := s.known[n]
	if ok {
		return size
	}
	size = Size{Nodes: 1, Impure: n.impureCall()}
	if n.Name == templateName && len(n.Args) > 0 && n.Args[0].Op == OpConstant {
		size.Nodes += strings.Count(n.Args[0].Value.Text, `{"op":`)
	}
	for _, a := range n.Args {
		arg := s.Of(a)
		size = Size{min(size.Nodes+arg.Nodes, maxSize-1), min(size.ConstantBytes+arg.ConstantBytes, maxSize-1), size.Impure || arg.Impure}
	}
	if s.known == nil {
		s.known = map[*Node]Size{}
	}
	s.known[n] = size
	return size
}

func storedBytes(c *Constant) int {
	const partBytes = 16
	total := len(c.Text)
	for i := range c.Parts {
		total += partBytes + storedBytes(&c.Parts[i])
	}
	return total
}

// Identities numbers expressions. Two expressions have the same number if String returns the same for both. The zero value is
// ready to use.
type Identities struct {
	byNode map[*Node]int
	byText map[string]int
}

// Of returns the number of an expression, which is positive.
func (s *Identities) Of(n *Node) int {
	if id := s.byNode[n]; id != 0 {
		return id
	}
	if s.byNode == nil {
		s.byNode, s.byText = map[*Node]int{}, map[string]int{}
	}
	var text strings.Builder
	n.format(&text, func(arg *Node) { text.WriteString(strconv.Itoa(s.Of(arg))) })
	id := s.byText[text.String()]
	if id == 0 {
		id = len(s.byText) + 1
		s.byText[text.String()] = id
	}
	s.byNode[n] = id
	return id
}
