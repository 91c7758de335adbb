package udf

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
)

// An aggregate function is called like a scalar function. Each row of a call is a group, with its state and the columns of
// the added and retracted rows.

// Aggregates returns an error if a function is not an aggregate function.
func Aggregates(f *manifest.Function) error {
	if f.Aggregate == nil {
		return errors.New("the function is not an aggregate function")
	}
	return nil
}

// Folders opens the user-defined aggregates of one operator.
type Folders struct {
	deps  Deps
	outer *operator.Context
	open  []*folder
}

// NewFolders returns a Folders.
func NewFolders(d Deps) *Folders { return &Folders{deps: d} }

// Open implements accumulate.Folders.
func (s *Folders) Open(ctx *operator.Context, c aggfunc.Call) (aggfunc.Folder, error) {
	if c.Module == "" {
		return nil, fmt.Errorf("aggregate function %s has no module: apply the pipeline again", c.Fn)
	}
	v, err := openValue(ctx, s.deps, Config{Module: c.Module, Function: c.Function}, Aggregates)
	if err != nil {
		return nil, err
	}
	f := &folder{value: v, all: s, groups: frame.NewBuilder(v.takes)}
	s.outer, s.open = ctx, append(s.open, f)
	return f, nil
}

// Prepare implements accumulate.Folders.
func (s *Folders) Prepare(ctx context.Context, module string) error {
	_, _, err := s.deps.Modules.Module(ctx, module)
	return err
}

// Close implements accumulate.Folders.
func (s *Folders) Close() error {
	var errs []error
	for _, f := range s.open {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// folder is one user-defined aggregate.
type folder struct {
	*value
	all    *Folders
	groups *frame.Builder
	answer func(group int, next aggfunc.Folded)
}

// The input columns of an aggregate function, as specified in abi/README.md.
const (
	ofState = iota
	ofAdd
	ofRemove
	ofMerge
)

// Fold implements accumulate.Folder.
func (f *folder) Fold(values *frame.Column, groups []aggfunc.Fold, answer func(int, aggfunc.Folded)) error {
	b := f.groups
	b.Reset()
	for i := range groups {
		g := &groups[i]
		if g.State == nil {
			b.Column(ofState).AppendNull()
		} else {
			b.Column(ofState).AppendBytes(g.State)
		}
		b.Column(ofAdd).AppendList()
		if len(g.Add) > 0 {
			b.Column(ofAdd).Child(0).AppendRows(values, g.Add)
		}
		b.Column(ofRemove).AppendList()
		if len(g.Remove) > 0 {
			b.Column(ofRemove).Child(0).AppendRows(values, g.Remove)
		}
		b.Column(ofMerge).AppendList()
		for _, state := range g.Merge {
			b.Column(ofMerge).Child(0).AppendBytes(state)
		}
	}
	f.columns, f.rows, f.answer = b.Columns(), nil, answer
	f.clock = f.ctx.Clock()
	err := f.work(f, len(groups))
	f.hooks.publish()
	meterAll(f.all.outer.Meter, spent{}, func(yield func(*value)) {
		for _, one := range f.all.open {
			yield(one.value)
		}
	})
	return err
}

// deliver passes on the results of a call.
func (f *folder) deliver([][]int32) error {
	e := &f.effects
	out := &e.Outputs[0]
	at := 0
	for cause := range uint32(e.Consumed) {
		from := at
		for at < len(out.Causes) && out.Causes[at] == cause {
			at++
		}
		next := aggfunc.Folded{Why: f.name + " did not return exactly one state for a group"}
		if at == from+1 {
			next = aggfunc.Folded{State: out.Columns[0].BytesAt(from), Value: &out.Columns[1], Row: from}
		}
		f.answer(f.from+int(cause), next)
	}
	return nil
}

// refuse reports why a group has no next state.
func (f *folder) refuse(i int, why *refusal) error {
	if why.report != "" {
		f.ctx.Log.Error("a function crashed while aggregating a group", "function", f.name, "report", why.report)
	}
	f.answer(i, aggfunc.Folded{Why: f.name + ": " + why.reason})
	return nil
}
