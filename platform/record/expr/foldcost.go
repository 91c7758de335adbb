package expr

import (
	"regexp/syntax"
	"strings"
)

// MaxSearchSteps limits a search that is evaluated during planning, which cannot be canceled once it has started.
const MaxSearchSteps = 100_000_000

// SearchSteps returns the worst-case cost of a call that searches a constant with a constant regular expression: the length of
// the string times the size of the automaton. It returns 0 for other expressions, and for backtracking, which has its own limit.
func SearchSteps(n *Node) int {
	searches := strings.Contains(n.Name, "REGEXP") || n.Name == "SIMILAR TO" || strings.HasPrefix(n.Name, PostgresPrefix+"~")
	if n.Op != OpCall || !searches || len(n.Args) < 2 || !constantArgs(n) {
		return 0
	}
	tree, err := syntax.Parse(n.Args[1].Value.Text, syntax.Perl)
	if err != nil {
		return 0
	}
	return len(n.Args[0].Value.Text) * automatonSize(tree)
}

func automatonSize(tree *syntax.Regexp) int {
	size := 1
	if tree.Op == syntax.OpLiteral {
		size = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		size += max(1, tree.Min, tree.Max) * automatonSize(sub)
	}
	return size
}
