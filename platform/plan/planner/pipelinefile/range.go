package pipelinefile

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// MaxParallelism is the maximum number of tasks in a stage.
const MaxParallelism = 256

// Range holds the bounds for autoscaling. The zero value disables autoscaling.
type Range struct {
	Least int `json:"Least"`
	Most  int `json:"Most"`
}

// Follow sets the file's parallelism to a fixed number or to an autoscaling range.
func (f *File) Follow(r Range) {
	f.Parallelism, f.Follows = r.Least, r
	if r.Least == r.Most {
		f.Follows = Range{}
	}
}

// At returns the file with the parallelism that autoscaling chose, clamped to the file's range.
func (f *File) At(width int) *File {
	if f.Follows == (Range{}) {
		return f
	}
	next := *f
	next.Parallelism = min(max(width, f.Follows.Least), f.Follows.Most)
	return &next
}

// ParseRange parses a number, such as 4, or a range, such as 1..32.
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
