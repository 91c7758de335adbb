package planner

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// guardOverflows adds the checks of strict mode to the operators that were compiled without it although the user has not
// disabled it: those of a pipeline file, and those of a script that keeps a lenient default. In the latter case, state
// can contain wrapped values, whose retractions must not be rejected. Such an operator fails the job instead. See ADR 144.
func (p *placer) guardOverflows(n *node) any {
	lenient := p.file.Defaults[pipelinespec.StrictOption] != ""
	if p.file.SQL && !lenient {
		return n.Config
	}
	guard := calc.RejectOverflows
	if lenient && slices.ContainsFunc(n.inputs, port.isChangelog) {
		guard = calc.FailOnOverflow
	}
	switch c := n.Config.(type) {
	case calc.Config:
		return c.WithGuard(guard)
	case udf.CalcConfig:
		c.Config = c.WithGuard(guard)
		return c
	case over.Config:
		c.Calls = failingSums(c.Calls)
		return c
	case aggfunc.Aggregation:
		calls, _ := c.Aggregates()
		return c.WithAggregates(failingSums(calls))
	}
	return n.Config
}

func failingSums(calls []aggfunc.Call) []aggfunc.Call {
	calls = slices.Clone(calls)
	for i := range calls {
		if c := &calls[i]; c.Fn == "SUM" && c.Type.Kind.Exact() && !c.Strict {
			c.Overflow = aggfunc.FailOnOverflow
		}
	}
	return calls
}
