package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// declaredViews are consecutive CREATE VIEW statements that have not been validated yet. Binding a view binds all views below
// it, so validating each of them separately would take quadratic time.
type declaredViews struct {
	pending []*syntax.CreateView
	read    map[string]bool // the names in their queries
}

// declareView adds a view that is not materialized.
func (r *reader) declareView(v *syntax.CreateView) {
	name := last(v.Name)
	if v.IfMissing && r.views[name] != nil {
		return
	}
	if r.views[name] != nil || r.declared.read[name] { // the name changes its meaning
		r.validateViews()
	}
	if r.views[name] = v; r.declared.read == nil {
		r.declared.read = map[string]bool{}
	}
	r.declared.pending = append(r.declared.pending, v)
	for _, table := range syntax.Reads(v) {
		r.declared.read[table] = true
	}
}

// validateViews binds the pending views, except those that were bound as part of another one.
func (r *reader) validateViews() {
	declared := r.declared
	if len(declared.pending) == 0 {
		return
	}
	r.declared, r.boundViews = declaredViews{}, map[*syntax.CreateView]bool{}
	validate := func(v *syntax.CreateView) {
		defer r.meter.Scope()()
		r.current = v.At()
		if _, err := r.declaredView(v, true); err != nil {
			r.problem(err)
		}
	}
	for _, v := range declared.pending {
		if !declared.read[last(v.Name)] {
			validate(v)
		}
	}
	for _, v := range slices.Backward(declared.pending) {
		if declared.read[last(v.Name)] && !r.boundViews[v] && len(r.problems) == 0 {
			validate(v)
		}
	}
}
