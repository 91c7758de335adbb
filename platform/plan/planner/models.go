package planner

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// modelOf returns the configuration of an operator that calls a model.
func modelOf(o *pipelinespec.Operator) (c predict.Config, ok bool) {
	ok = o.Kind.Value == predict.Kind && json.Unmarshal(o.Config, &c) == nil
	return c, ok
}

// modelConfig validates the endpoint of an operator that calls a model, and divides its limits among the model's callers.
func (l *logical) modelConfig(n *node, c predict.Config) json.RawMessage {
	c.Endpoint = l.checkEndpoint("model "+c.Model, n.pos, c.Endpoint)
	for i := range l.file.Operators {
		if other, ok := modelOf(&l.file.Operators[i]); ok && other.Model == c.Model {
			c.Endpoint.Operators++
		}
	}
	return encode(c)
}
