package scenario

import (
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Shrink simplifies a case as long as fails returns true for it. It tries at most budget candidates.
func Shrink(c *Case, budget int, fails func(*Case) bool) *Case {
	for progress := true; progress; {
		progress = false
		for n := 0; budget > 0; n++ {
			candidate := clone(c)
			if !applyNth(simplifications(candidate), n) {
				break
			}
			if budget--; fails(candidate) {
				c, progress = candidate, true
				n--
			}
		}
	}
	return c
}

func applyNth(changes iter.Seq[func()], n int) bool {
	for change := range changes {
		if n--; n < 0 {
			change()
			return true
		}
	}
	return false
}

// simplifications lists the changes that make a case smaller, with the largest first.
func simplifications(c *Case) iter.Seq[func()] {
	var all []func()
	add := func(change func()) { all = append(all, change) }
	isEdited := slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Action == Edit })
	for i := range c.Queries {
		if len(c.Queries) > 1 && !isEdited {
			add(func() { c.Queries = slices.Delete(c.Queries, i, i+1) })
		}
	}
	for i, step := range c.Steps {
		if step.Action != Publish && step.Action != Age {
			add(func() { c.Steps = slices.Delete(c.Steps, i, i+1) })
		}
	}
	for i := 0; i < len(c.Queries) && !isEdited; i++ {
		simplifyQuery(&c.Queries[i], add)
	}
	options := reflect.ValueOf(&c.Options).Elem()
	for i := range options.NumField() {
		if name := options.Type().Field(i).Name; !options.Field(i).IsZero() && name != "Mode" && name != "Wraps" && name != "Lateness" && name != "Sentinels" && (name != "Idleness" || !c.Options.Quiet) && c.Options.TTL != LongTTL {
			add(options.Field(i).SetZero)
		}
	}
	for _, size := range []int{256, 16, 4, 1} {
		for i := range c.Steps {
			for step, from := &c.Steps[i], 0; from < len(step.Events) && (size == 1 || len(step.Events) > size/4); from += size {
				add(func() {
					if step.Events = slices.Delete(step.Events, from, min(from+size, len(step.Events))); len(step.Events) == 0 {
						c.Steps = slices.Delete(c.Steps, i, i+1)
					}
				})
			}
		}
	}
	for i := range c.Tables {
		if c.Tables[i].Partitions > 1 {
			add(func() { c.Tables[i].Partitions = 1 })
		}
	}
	return slices.Values(all)
}

func simplifyQuery(q *Query, add func(func())) {
	replace := func(r *model.Relation) {
		if q.Relation, q.Key = r, nil; q.Output != Result && q.Output != View {
			q.Output = ChangelogSink
		}
	}
	root := q.Relation
	for _, in := range root.Inputs {
		add(func() { replace(in) })
	}
	// Nothing references the columns of the root.
	for i := len(root.Types) - 1; i >= 0 && len(root.Types) > 1; i-- {
		if call := i - (len(root.Types) - len(root.Calls)); root.Op == model.Project || call >= 0 && len(root.Calls) > 1 {
			add(func() {
				if root.Types = slices.Delete(root.Types, i, i+1); root.Op == model.Project {
					root.Exprs = slices.Delete(root.Exprs, i, i+1)
				} else {
					root.Calls = slices.Delete(root.Calls, call, call+1)
				}
				replace(root)
			})
		}
	}
	root.Walk(func(r *model.Relation) {
		if r.Op == model.Filter || r.Op == model.Exists || r.Op == model.Set || r.Op == model.Handoff || r.Op == model.RoundTrip {
			add(func() { *r = *r.Inputs[0] })
		}
		if r.Op != model.AsOf {
			simplifyExpr(r.Where, add)
		}
		for _, e := range r.Exprs {
			simplifyExpr(e, add)
		}
	})
}

func simplifyExpr(e *model.Expr, add func(func())) {
	if e == nil || strings.Contains(e.Op, "seconds") {
		return
	}
	for _, arg := range e.Args {
		if arg.Type.Equal(e.Type) {
			add(func() { *e = *arg })
		}
		simplifyExpr(arg, add)
	}
}
