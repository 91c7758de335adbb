package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// maxChangedLines limits a human-readable diff.
const maxChangedLines = 30

// fileLines returns the removed and the added lines of a text, in order.
func fileLines(was, is string) (out []string) {
	add := func(sign, lines string) {
		for line := range strings.Lines(lines) {
			out = append(out, sign+strings.TrimSuffix(line, "\n"))
		}
	}
	was, is = strings.TrimRight(was, "\n")+"\n", strings.TrimRight(is, "\n")+"\n"
	for _, edit := range udiff.Lines(was, is) {
		add("- ", was[edit.Start:edit.End])
		add("+ ", edit.New)
	}
	out = slices.DeleteFunc(out, func(line string) bool { return strings.TrimSpace(line[1:]) == "" })
	if more := len(out) - maxChangedLines; more > 0 {
		out = append(out[:maxChangedLines], fmt.Sprintf("and %d more lines", more))
	}
	return out
}
