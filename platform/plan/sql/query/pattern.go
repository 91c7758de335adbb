package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// maxPermuted is the maximum number of arguments of PERMUTE, which expands to all their orders.
const maxPermuted = 6

// variable returns the number of a pattern variable, and declares it if it is new.
func (m *matcher) variable(name syntax.Name) int {
	at := slices.Index(m.variables, name.Text)
	if at < 0 {
		at = len(m.variables)
		m.variables = append(m.variables, name.Text)
	}
	if at >= match.MaxVariables {
		fail(name, "", "a pattern can contain at most %d pattern variables", match.MaxVariables)
	}
	return at
}

// isGreedy reports whether a part takes every row that it can. As in Flink, the quantifier ? does not.
func (m *matcher) isGreedy(p *syntax.PatternPart) bool {
	if p.Least == 0 && p.Most == 0 {
		return !p.Reluctant
	}
	return !p.Reluctant && p.Most != 1 && p.Least != p.Most
}

// rejectGreedyEnd rejects a pattern whose match could always be extended by a later row.
func (m *matcher) rejectGreedyEnd(sequence []syntax.PatternPart) {
	last := &sequence[len(sequence)-1]
	if m.isGreedy(last) {
		fail(last, "end the pattern with a variable that has no quantifier, or make the quantifier reluctant, as in A+?", "a pattern cannot end with a greedy quantifier")
	}
	for _, choice := range last.Choices {
		m.rejectGreedyEnd(choice)
	}
}

// add appends an element to the automaton and returns its index.
func (m *matcher) add(at syntax.Node, e match.Element) int {
	if len(m.elements) == match.MaxElements {
		fail(at, "use smaller repetition counts for groups, or pass fewer arguments to PERMUTE", "the pattern expands to more than %d elements", match.MaxElements)
	}
	m.elements = append(m.elements, e)
	return len(m.elements) - 1
}

func (m *matcher) branch(at syntax.Node, next ...int) int {
	return m.add(at, match.Element{Variable: match.Branch, Next: next})
}

func (m *matcher) sequence(parts []syntax.PatternPart) {
	for i := range parts {
		p := &parts[i]
		if p.Choices == nil {
			m.add(p, match.Element{Variable: m.variable(p.Name), Least: p.Least, Most: p.Most, Greedy: m.isGreedy(p), Reluctant: p.Reluctant})
		} else {
			m.repeat(p)
		}
	}
}

// repeat expands the quantifier of a group to copies of the group, of which the last is a loop if there is no upper bound.
func (m *matcher) repeat(group *syntax.PatternPart) {
	for range group.Least {
		m.choose(group)
	}
	var exits []int
	if group.Most == 0 {
		exits = append(exits, m.branch(group))
		m.choose(group)
		m.branch(group, exits[0])
	}
	for range group.Most - group.Least {
		exits = append(exits, m.branch(group))
		m.choose(group)
	}
	for _, at := range exits {
		if m.elements[at].Next = []int{at + 1, len(m.elements)}; group.Reluctant {
			slices.Reverse(m.elements[at].Next)
		}
	}
}

// choose adds one occurrence of a group.
func (m *matcher) choose(group *syntax.PatternPart) {
	choices := group.Choices
	if group.Permute {
		if len(choices) > maxPermuted {
			fail(group, "", "PERMUTE accepts at most %d arguments", maxPermuted)
		}
		choices = permutations(choices)
	}
	if len(choices) == 1 {
		m.sequence(choices[0])
		return
	}
	fork := m.branch(group)
	var ends []int
	for _, choice := range choices {
		m.elements[fork].Next = append(m.elements[fork].Next, len(m.elements))
		m.sequence(choice)
		ends = append(ends, m.branch(group))
	}
	for _, at := range ends {
		m.elements[at].Next = []int{len(m.elements)}
	}
}

// permutations returns the concatenations of the arguments in all orders, in lexicographic order.
func permutations(arguments [][]syntax.PatternPart) (out [][]syntax.PatternPart) {
	if len(arguments) == 1 {
		return arguments
	}
	for i, head := range arguments {
		for _, tail := range permutations(slices.Concat(arguments[:i], arguments[i+1:])) {
			out = append(out, slices.Concat(head, tail))
		}
	}
	return out
}
