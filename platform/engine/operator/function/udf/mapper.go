package udf

import (
	"errors"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
)

// CheckMapper returns an error if a Mapper cannot call a function.
func CheckMapper(f *manifest.Function) error {
	switch {
	case len(f.Inputs) != 1 || f.Keyed() || f.Aggregate != nil:
		return errors.New("the function must be stateless, with one input")
	case f.Awaits():
		return errors.New("the function must not await endpoint calls")
	}
	return nil
}

// Results receives the outcome of Mapper.Map, in the order of the input rows.
type Results interface {
	// Take receives the outputs of n rows, starting at row first. Causes count from that row. The outputs are valid only
	// during the call.
	Take(first, n int, outputs []frame.Output)
	// Fail reports a row on which the function failed.
	Fail(row int, reason string)
}

// Mapper lets a native operator call a stateless function.
type Mapper struct {
	*value
	outer   *operator.Meter
	results Results

	// The usage already added to outer, which the Mappers of an operator share.
	metered      spent
	meteredBytes int64
}

// OpenMapper starts an instance of a function.
func OpenMapper(ctx *operator.Context, deps Deps, c Config) (*Mapper, error) {
	v, err := openValue(ctx, deps, c, CheckMapper)
	if err != nil {
		return nil, err
	}
	return &Mapper{value: v, outer: ctx.Meter}, nil
}

// Map calls the function for n rows.
func (m *Mapper) Map(columns []frame.Column, n int, results Results) error {
	m.columns, m.rows, m.results = columns, nil, results
	m.clock = m.ctx.Clock()
	err := m.work(m, n)
	m.report()
	return err
}

func (m *Mapper) report() {
	m.hooks.publish()
	var total spent
	total.add(m.value)
	bytes := m.value.meter.GuestBytes.Load()
	m.outer.GuestCalls.Add(total.calls - m.metered.calls)
	m.outer.GuestNanos.Add(total.nanos - m.metered.nanos)
	m.outer.GuestProcessorNanos.Add(total.processor - m.metered.processor)
	m.outer.GuestTraps.Add(total.traps - m.metered.traps)
	m.outer.GuestBytes.Add(bytes - m.meteredBytes)
	m.metered, m.meteredBytes = total, bytes
}

func (m *Mapper) deliver([][]int32) error {
	m.results.Take(m.from, m.effects.Consumed, m.effects.Outputs)
	return nil
}

func (m *Mapper) refuse(i int, why *refusal) error {
	if why.report != "" {
		m.ctx.Log.Error("a function crashed while processing a record", "function", m.name, "report", why.report)
	}
	m.results.Fail(i, m.name+": "+why.reason)
	return nil
}
