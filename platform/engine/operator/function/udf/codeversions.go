package udf

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxOpenVersions is the number of earlier versions of a function for which a task keeps an instance.
const maxOpenVersions = 4

// codeVersion identifies, together with the journal's module, the code on which a handler has started. The order of its
// fields is stored; see compactFormat.
type codeVersion struct {
	Function string `json:"function"`
	Config   string `json:"config,omitempty"`
	// Shapes has the stored schema of each state for which it differs from the function's own. Stored field IDs are never
	// reused, so the schema stays valid in later revisions.
	Shapes map[string]string `json:"shapes,omitempty"`
}

// codeVersions runs suspended handlers on the module and configuration that started them. Modules stay in the object store
// permanently, so their digests suffice.
type codeVersions struct {
	o        *Operator
	function *manifest.Function
	current  codeVersion
	earlier  []openVersion // the most recently used comes last
}

type openVersion struct {
	version codeVersion
	*Operator
}

func (v *codeVersions) open(o *Operator, f *manifest.Function) {
	v.o, v.function = o, f
	v.current = codeVersion{Function: f.Name, Config: string(o.config.Config), Shapes: map[string]string{}}
	for i, s := range f.State {
		if i < len(o.ctx.Shapes) && o.ctx.Shapes[i].Value != s.Value {
			v.current.Shapes[s.Name] = o.ctx.Shapes[i].Value
		}
	}
}

func (v *codeVersions) close() (err error) {
	for _, e := range v.earlier {
		err = errors.Join(err, e.Close())
	}
	v.earlier = nil
	return err
}

func (v *codeVersion) equal(other *codeVersion) bool {
	return v.Function == other.Function && v.Config == other.Config && maps.Equal(v.Shapes, other.Shapes)
}

// of returns the operator that runs a handler's code, or the reason why that code can no longer run.
func (v *codeVersions) of(module string, started *codeVersion) (code *Operator, obstacle string, err error) {
	if module == v.o.config.Module && started.equal(&v.current) {
		return v.o, "", nil
	}
	if i := slices.IndexFunc(v.earlier, func(e openVersion) bool { return module == e.config.Module && started.equal(&e.version) }); i >= 0 {
		found := v.earlier[i]
		v.earlier = append(slices.Delete(v.earlier, i, i+1), found)
		return found.Operator, "", nil
	}
	_, m, err := v.o.deps.Modules.Module(context.Background(), module)
	switch {
	case errors.Is(err, blob.ErrNotFound):
		return nil, fmt.Sprintf("its module %.12s is not in this cluster", module), nil
	case err != nil:
		return nil, "", err
	case m.Function(started.Function) == nil:
		return nil, "", fmt.Errorf("module %s has no function %q", module, started.Function)
	}
	ctx, obstacle := v.contextFor(module, started, m.Function(started.Function))
	if obstacle != "" {
		return nil, obstacle, nil
	}
	if len(v.earlier) == maxOpenVersions {
		oldest := v.earlier[0]
		v.earlier = slices.Delete(v.earlier, 0, 1)
		if err := oldest.Close(); err != nil {
			return nil, "", err
		}
	}
	code = &Operator{deps: v.o.deps, retained: true, awaiter: v.o.awaiter, copies: v.o.copies}
	if err := code.Open(ctx); err != nil {
		if v.function.Workflow == nil && errors.As(err, new(*quota.MemoryError)) {
			return nil, err.Error(), code.Close()
		}
		return nil, "", errors.Join(err, code.Close())
	}
	v.earlier = append(v.earlier, openVersion{*started, code})
	return code, "", nil
}

// contextFor connects an earlier version of the function to the current states and outputs with the same names.
func (v *codeVersions) contextFor(module string, started *codeVersion, f *manifest.Function) (_ *operator.Context, obstacle string) {
	ctx, config := *v.o.ctx, v.o.config
	if f.Workflow == nil {
		if !v.fitsPipeline(f) {
			return nil, "the current revision has changed its key, outputs, timers, endpoints or broadcast state"
		}
		ctx.Inputs, config.Timers = slices.Clone(f.Signature().Inputs[:f.PlainInputs()]), nil
		if v.o.copies != nil {
			ctx.Inputs = append(ctx.Inputs, ChangeSchema)
		}
		for _, t := range v.o.config.StoredTimers(v.function) {
			config.Timers = append(config.Timers, t.Name)
		}
	}
	config.Module, config.Function, config.Config = module, f.Name, []byte(started.Config)
	states, outputs := &mappedState{Backend: ctx.State}, &mappedOutput{Output: ctx.Output}
	ctx.Config, ctx.State, ctx.Output, ctx.Shapes, ctx.Outputs, ctx.Trial = config.text(), states, outputs, nil, nil, false
	for _, s := range f.State {
		id := slices.IndexFunc(v.function.State, func(now manifest.State) bool {
			return now.Name == s.Name && now.Kind == s.Kind && now.Form == s.Form && now.Codec == s.Codec && now.Key == s.Key
		})
		if id < 0 {
			return nil, "the current revision no longer has the state " + s.Name
		}
		shape, ok := started.Shapes[s.Name]
		if !ok {
			shape = s.Value
		}
		states.ids, ctx.Shapes = append(states.ids, state.ID(id)), append(ctx.Shapes, jobgraph.State{Value: shape})
	}
	for _, out := range f.Outputs {
		port := slices.IndexFunc(v.function.Outputs, func(now manifest.Output) bool { return now.Name == out.Name })
		if port < 0 {
			return nil, "the current revision no longer has the output " + out.Name
		}
		outputs.ports, ctx.Outputs = append(outputs.ports, port), append(ctx.Outputs, v.o.ctx.Outputs[port])
	}
	outputs.ports = append(outputs.ports, len(v.function.Outputs)) // dead letters
	return &ctx, ""
}

// fitsPipeline reports whether an earlier version of a function that is not a workflow can run in the current pipeline.
func (v *codeVersions) fitsPipeline(f *manifest.Function) bool {
	now, was := v.function, f.Signature()
	sameOutput := func(a, b manifest.Output) bool { return a.Name == b.Name && a.Columns == b.Columns }
	sameState := func(a, b manifest.State) bool {
		return a.Name == b.Name && a.Key == b.Key && a.Codec == b.Codec && a.Value == b.Value
	}
	return f.Awaits() && f.Keyed() == now.Keyed() && (!f.Keyed() || sameTypes(was.Key, v.o.sig.Key)) && was.Changelog == v.o.sig.Changelog &&
		!slices.ContainsFunc(f.Outputs, func(out manifest.Output) bool {
			return !slices.ContainsFunc(now.Outputs, func(o manifest.Output) bool { return sameOutput(out, o) })
		}) &&
		containsAll(now.Timers, f.Timers) && containsAll(now.Endpoints, f.Endpoints) &&
		(f.PlainInputs() < len(f.Inputs)) == (v.o.copies != nil) && slices.EqualFunc(f.BroadcastState, now.BroadcastState, sameState)
}

func sameTypes(a, b *schema.Schema) bool {
	return slices.EqualFunc(a.Fields, b.Fields, func(x, y schema.Field) bool { return x.Type.Equal(&y.Type) })
}

func containsAll[T comparable](set, elements []T) bool {
	return !slices.ContainsFunc(elements, func(e T) bool { return !slices.Contains(set, e) })
}

// mappedOutput translates the output numbers of an earlier version.
type mappedOutput struct {
	operator.Output
	ports []int
}

func (m *mappedOutput) Emit(output int, b *batch.Batch) error {
	return m.Output.Emit(m.ports[output], b)
}

// mappedState translates the state IDs of an earlier version, in the methods that a function can reach.
type mappedState struct {
	state.Backend
	ids []state.ID
}

func (m *mappedState) Get(s state.Slot, id state.ID) ([]byte, bool) {
	return m.Backend.Get(s, m.ids[id])
}

func (m *mappedState) Put(s state.Slot, id state.ID, value []byte) error {
	return m.Backend.Put(s, m.ids[id], value)
}

func (m *mappedState) Clear(s state.Slot, id state.ID) { m.Backend.Clear(s, m.ids[id]) }

func (m *mappedState) GetEntry(s state.Slot, id state.ID, key []byte) ([]byte, bool) {
	return m.Backend.GetEntry(s, m.ids[id], key)
}

func (m *mappedState) PutEntry(s state.Slot, id state.ID, key, value []byte) error {
	return m.Backend.PutEntry(s, m.ids[id], key, value)
}

func (m *mappedState) DeleteEntry(s state.Slot, id state.ID, key []byte) {
	m.Backend.DeleteEntry(s, m.ids[id], key)
}

func (m *mappedState) AppendEntry(s state.Slot, id state.ID, value []byte) error {
	return m.Backend.AppendEntry(s, m.ids[id], value)
}

func (m *mappedState) Scan(s state.Slot, id state.ID, after []byte) iter.Seq2[[]byte, []byte] {
	return m.Backend.Scan(s, m.ids[id], after)
}
