package pipelinespec

import (
	"strconv"
	"strings"
)

// MaxParallelism is the maximum number of tasks in a stage.
const MaxParallelism = 256

// Range holds the bounds for autoscaling. The zero value disables autoscaling.
type Range struct {
	Least int `json:"Least"`
	Most  int `json:"Most"`
}

// Follow sets the file's parallelism to a fixed number or to an autoscaling range.
func (f *Pipeline) Follow(r Range) {
	f.Parallelism, f.Follows = r.Least, r
	if r.Least == r.Most {
		f.Follows = Range{}
	}
}

// At returns the file with the parallelism that autoscaling chose, clamped to the file's range.
func (f *Pipeline) At(width int) *Pipeline {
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
