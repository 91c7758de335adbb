package planner

import (
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
)

// modelConfig validates the endpoint of an operator that calls a model, and divides its limits among the model's callers.
func (l *logical) modelConfig(n *node, config any) any {
	c, err := native.ConfigAs[predict.Config](config)
	if err != nil {
		return config // planning the operator reports it
	}
	c.Endpoint = l.checkEndpoint("model "+c.Model, n.pos, c.Endpoint)
	for i := range l.file.Operators {
		if other := physical.As[predict.Config](l.file.Operators[i].Stored()); other != nil && other.Model == c.Model {
			c.Endpoint.Operators++
		}
	}
	return c
}
