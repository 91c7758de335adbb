package udf

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// Derive implements native.Deriver. The module declares the changelog mode.
func (Config) Derive(o *native.Operator, out *native.Stream) {
	out.Times, out.ComputedTime, out.RetractionMs = nil, nil, o.InputRetractionMs()
}

// Projection implements native.Projector.
func (c CalcConfig) Projection(in *schema.Schema) native.Projection {
	p := c.Config.Projection(in)
	p.Functions = map[string]string{}
	for name, f := range c.Functions {
		p.Functions[name] = f.Module + "#" + f.Function
	}
	return p
}

// Projection implements native.Projector. The operator keeps the order of its rows.
func (c AwaitCalcConfig) Projection(in *schema.Schema) native.Projection {
	return CalcConfig(c).Projection(in)
}
