package statereader

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// results converts the accumulators that GROUP BY stores for a group to the aggregate results.
type results struct {
	set *aggfunc.Set
	out *schema.Schema
}

// resultsOf returns nil for operators without such state, and for aggregates that require more than one state entry.
func resultsOf(op *jobgraph.Operator) (*results, error) {
	c := registry.FactsOf(op).Accumulators
	if c == nil {
		return nil, nil
	}
	in, err := schema.Parse(op.Inputs[0])
	if err != nil {
		return nil, err
	}
	set, err := aggfunc.New(c.Calls, in, c.Changelog)
	if err != nil || set.UsesMaps() {
		return nil, err
	}
	out, err := schema.New(set.Results...)
	return &results{set, out}, err
}

func (r *results) text(accumulators []byte) (string, error) {
	if accumulators = r.set.Extend(accumulators); len(accumulators) < r.set.Width() {
		return "", fmt.Errorf("the stored accumulators are %d bytes long, but at least %d bytes were expected", len(accumulators), r.set.Width())
	}
	b := batch.NewBuilder(r.out)
	if err := r.set.Write(accumulators, nil, 0, b, 0); err != nil {
		return "", err
	}
	return string(jsonformat.NewEncoder(r.out).Append(nil, b.Rows.Columns(), 0)), nil
}
