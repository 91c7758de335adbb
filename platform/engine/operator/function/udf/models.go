package udf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/store/modules/onnx"
	"github.com/weirstream/weir/wasmhost"
)

// Models serves the predictions of a function's handlers, and passes on all other imports.
type Models struct {
	wasmhost.Imports
	entries    map[string]modelOutput
	predictors map[*onnx.Model]*onnx.Predictor // nil until the first prediction
	response   []byte

	predict       func(*onnx.Predictor, onnx.Request, int) ([]byte, error)
	quota         *quota.Account
	reserved      int64 // includes responseBytes
	responseBytes int64
}

type modelOutput struct {
	model  *onnx.Model
	output int
}

// OpenModels loads the models of a function.
func OpenModels(ctx context.Context, modules Modules, digest string, f *manifest.Function, others wasmhost.Imports) (*Models, error) {
	m := &Models{Imports: others, entries: map[string]modelOutput{}, predictors: map[*onnx.Model]*onnx.Predictor{}}
	m.predict = func(p *onnx.Predictor, request onnx.Request, output int) ([]byte, error) {
		return p.Predict(m.response, request, output, ctx.Err)
	}
	for _, entry := range f.Models {
		asset, name := manifest.SplitModel(entry)
		model, err := modules.Model(ctx, digest, asset)
		if err != nil {
			return nil, err
		}
		output, err := model.Output(name)
		if err != nil {
			return nil, fmt.Errorf("cannot open model %s: %w", entry, err)
		}
		m.entries[entry], m.predictors[model] = modelOutput{model, output}, nil
	}
	return m, nil
}

// limit counts the memory of the models toward the namespace's quota, and their time toward the runner's calls.
func (m *Models) limit(r *runner, namespace string) error {
	if r.deps.Quotas != nil {
		m.quota = r.deps.Quotas.Of(namespace)
		for model := range m.predictors {
			if err := m.quota.Reserve(model.Bytes()); err != nil {
				return err
			}
			m.reserved += model.Bytes()
		}
	}
	checkDeadline := func() error { r.guest.instance.CheckDeadline(); return nil }
	m.predict = func(p *onnx.Predictor, request onnx.Request, output int) ([]byte, error) {
		if r.guest.external != nil {
			return m.predictForProcess(r, p, request, output)
		}
		return p.Predict(m.response, request, output, checkDeadline)
	}
	return nil
}

// predictForProcess takes a turn of the quota for each run, because the call of a process has none.
func (m *Models) predictForProcess(r *runner, p *onnx.Predictor, request onnx.Request, output int) ([]byte, error) {
	var turn quota.Turn
	var ran time.Duration // excludes the waits for a turn
	started := time.Now()
	nextTurn := func() (err error) {
		took := time.Since(started)
		ran += took
		turn.End(took)
		if turn = (quota.Turn{}); m.quota != nil {
			turn, err = m.quota.Begin(r.ctx.Ending(), &r.ctx.Meter.GuestHeld)
		}
		if started = time.Now(); ran > ProcessCallTimeout {
			return errors.New("a prediction has taken more than a minute; predict fewer rows at a time")
		}
		return cmp.Or(err, r.guest.external.life.Err())
	}
	defer func() { turn.End(time.Since(started)) }()
	if err := nextTurn(); err != nil {
		return nil, err
	}
	return p.Predict(m.response, request, output, nextTurn)
}

func (m *Models) close() {
	if m != nil && m.reserved > 0 {
		m.quota.Release(m.reserved)
		m.reserved = 0
	}
}

// StateAppend implements wasmhost.Imports.
func (m *Models) StateAppend(at wasmhost.Access, state, slot uint32, value []byte) error {
	if state != abi.ModelState {
		return m.Imports.StateAppend(at, state, slot, value)
	}
	request, err := onnx.ParseRequest(value)
	if err != nil {
		return err
	}
	entry, ok := m.entries[string(request.Model)]
	if !ok {
		return fmt.Errorf("the function does not declare the model %.200q", request.Model)
	}
	if m.predictors[entry.model] == nil {
		m.predictors[entry.model] = entry.model.NewPredictor()
	}
	if m.response, err = m.predict(m.predictors[entry.model], request, entry.output); err != nil {
		return err
	}
	return m.reserveResponse()
}

// reserveResponse counts the growth of the response's buffer toward the quota, because the buffer is kept.
func (m *Models) reserveResponse() error {
	growth := int64(cap(m.response)) - m.responseBytes
	if m.quota == nil || growth <= 0 {
		return nil
	}
	if err := m.quota.Reserve(growth); err != nil {
		m.response = nil
		return err
	}
	m.reserved, m.responseBytes = m.reserved+growth, m.responseBytes+growth
	return nil
}

// StateGet implements wasmhost.Imports.
func (m *Models) StateGet(at wasmhost.Access, state, slot uint32, key, dst []byte) (int64, error) {
	if state != abi.ModelState {
		return m.Imports.StateGet(at, state, slot, key, dst)
	}
	if len(m.response) <= len(dst) {
		copy(dst, m.response)
	}
	return int64(len(m.response)), nil
}
