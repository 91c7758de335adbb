package pipelinefile

import (
	"fmt"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// parallelism reads a number, or {min: 1, max: 32}.
func (r *reader) parallelism(n *yaml.Node, f *pipelinespec.Pipeline) {
	if resolve(n).Kind != yaml.MappingNode {
		f.Parallelism = r.count(n, 1, pipelinespec.MaxParallelism)
		return
	}
	own := pipelinespec.Range{Least: 1}
	r.fields(n, "parallelism", table{
		"min": func(n *yaml.Node) { own.Least = r.count(n, 1, pipelinespec.MaxParallelism) },
		"max": func(n *yaml.Node) { own.Most = r.count(n, 1, pipelinespec.MaxParallelism) },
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
