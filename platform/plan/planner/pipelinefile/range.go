package pipelinefile

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// MaxParallelism is how many tasks a stage has at most.
const MaxParallelism = 256

// Range is the parallelism between whose ends load decides; the zero value: it does not.
type Range struct{ Least, Most int }

// Follow sets what a file says of its parallelism: a number, or a range.
func (f *File) Follow(r Range) {
	f.Parallelism, f.Follows = r.Least, r
	if r.Least == r.Most {
		f.Follows = Range{}
	}
}

// At is the file with the parallelism that load has chosen, or the nearest one that it allows.
func (f *File) At(width int) *File {
	if f.Follows == (Range{}) {
		return f
	}
	next := *f
	next.Parallelism = min(max(width, f.Follows.Least), f.Follows.Most)
	return &next
}

// ParseRange reads 4 and 1..32.
func ParseRange(text string) (Range, bool) {
	from, to, two := strings.Cut(text, "..")
	if !two {
		to = from
	}
	least, err1 := strconv.Atoi(strings.TrimSpace(from))
	most, err2 := strconv.Atoi(strings.TrimSpace(to))
	return Range{least, most}, err1 == nil && err2 == nil && 1 <= least && least <= most && most <= MaxParallelism
}

// parallelism is a number, or {min: 1, max: 32}.
func (r *reader) parallelism(n *yaml.Node, f *File) {
	if resolve(n).Kind != yaml.MappingNode {
		f.Parallelism = r.count(n, 1, MaxParallelism)
		return
	}
	own := Range{Least: 1}
	r.fields(n, "parallelism", table{
		"min": func(n *yaml.Node) { own.Least = r.count(n, 1, MaxParallelism) },
		"max": func(n *yaml.Node) { own.Most = r.count(n, 1, MaxParallelism) },
	})
	switch {
	case own.Most == 0:
		r.add(n, "parallelism is missing the 'max' field", "use a number, or a range such as {min: 1, max: 32}")
	case own.Most < own.Least:
		r.add(n, fmt.Sprintf("the minimum parallelism %d is greater than the maximum %d", own.Least, own.Most), "")
	default:
		f.Follow(own)
	}
}
